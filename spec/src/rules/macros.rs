//! Declares each rule once: as a field, with Kafka's value, and as an entry of the list that `fencepost rules` prints.

macro_rules! rules {
    (
        $( $(#[doc = $feature_doc:literal])+ $feature:ident: $feature_type:ty = $feature_value:expr, $feature_source:literal; )+
        ---
        $(
            $(#[doc = $group_doc:literal])+
            $group:ident: $name:ident {
                $( $(#[doc = $doc:literal])+ $field:ident: $field_type:ty = $value:expr, $source:literal; )+
            }
        )+
    ) => {
        /// The rules of a run. Start from [`Self::kafka`], and assign fields or [apply settings](Self::set).
        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        pub struct ProtocolRules {
            $( $(#[doc = $feature_doc])+ pub $feature: $feature_type, )+
            $( $(#[doc = $group_doc])+ pub $group: $name, )+
            /// The order of the checks of requests other than EndTxn. Only mutation testing changes it.
            pub precedence: Precedence,
            /// The producers' libraries, which the scenario chooses.
            pub clients: Clients,
        }

        $(
            $(#[doc = $group_doc])+
            #[derive(Clone, Debug, PartialEq, Eq, Hash)]
            #[non_exhaustive]
            pub struct $name {
                $( $(#[doc = $doc])+ #[doc = concat!(" Source: ", $source, ".")] pub $field: $field_type, )+
            }
        )+

        pub(super) const KAFKA: ProtocolRules = ProtocolRules {
            $( $feature: $feature_value, )+
            $( $group: $name { $($field: $value,)+ }, )+
            precedence: Precedence::KAFKA,
            clients: Clients::DEFAULT,
        };

        pub(super) const FIELDS: &[Rule] = &[
            $( Rule {
                key: stringify!($feature),
                description: concat!($($feature_doc),+),
                source: $feature_source,
                field: |rules| Box::new(&mut rules.$feature),
            }, )+
            $($( Rule {
                key: concat!(stringify!($group), ".", stringify!($field)),
                description: concat!($($doc),+),
                source: $source,
                field: |rules| Box::new(&mut rules.$group.$field),
            }, )+)+
        ];
    };
}
