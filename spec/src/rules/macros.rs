//! Declares each rule once, as a struct field and as an entry of the list that `fencepost rules` prints.

/// A struct of rules, and the list of its fields. `=> name` redirects a rule to that field of `EditableRules`.
macro_rules! rules {
    (
        $(#[doc = $about:literal])+
        pub struct $name:ident in $group:ident as $list:ident {
            $( $(#[doc = $doc:literal])+ $field:ident: $kind:ty = $source:literal $(=> $wider:ident)?, )+
        }
    ) => {
        $(#[doc = $about])+
        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        pub struct $name {
            $( $(#[doc = $doc])+ #[doc = concat!(" Source: ", $source, ".")] pub $field: $kind, )+
        }

        const $list: &[Rule] = &[
            $( Rule {
                key: concat!(stringify!($group), ".", stringify!($field)),
                description: concat!($($doc),+),
                source: $source,
                field: rules!(@field $group.$field $($wider)?),
            }, )+
        ];
    };
    (@field $group:ident.$field:ident) => { |it| Box::new(&mut it.rules.$group.$field) };
    (@field $group:ident.$field:ident $wider:ident) => { |it| Box::new(&mut it.$wider) };
}
