//! Distinguished names and the names of subjectAltName, compared as Java compares them.

use std::net::IpAddr;

use unicode_normalization::UnicodeNormalization;
use x509_parser::asn1_rs::{Oid, Tag};

use super::der::{self, Element, OID, SEQUENCE, SET};
use crate::subject::{keyword, text};

const COMMON_NAME: &[u8] = &[0x55, 4, 3];
const EMAIL_ADDRESS: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 9, 1];

// The tags of a GeneralName.
pub(super) const EMAIL: u8 = 0x81;
pub(super) const DNS: u8 = 0x82;
pub(super) const DIRECTORY: u8 = 0xa4;
pub(super) const URI: u8 = 0x86;
pub(super) const IP: u8 = 0x87;

#[derive(Clone, Debug)]
struct Attribute {
    oid: Vec<u8>,
    text: Option<String>,
    /// Without differences in case, spacing and Unicode normalization.
    folded: Option<String>,
    /// Equal if Java considers the values equal.
    canonical: (u8, Vec<u8>),
}

impl Attribute {
    fn read(content: &[u8]) -> Option<Self> {
        let [oid, (tag, value)] = der::elements(content)?[..] else {
            return None;
        };
        let oid = der::content(OID, oid)?;
        let text = text(Tag(tag.into()), value);
        let folded = text.as_ref().map(|text| {
            let words: Vec<_> = text.split(' ').filter(|word| !word.is_empty()).collect();
            let lower_case = words.join(" ").to_uppercase().to_lowercase();
            lower_case.nfkd().collect::<String>()
        });
        // Java folds only a UTF8String or PrintableString, and only of the attributes that RFC 2253 names.
        let is_folded = matches!(tag, 0x0c | 0x13) && keyword(&Oid::new(oid.into())).is_some();
        let canonical = match &folded {
            Some(folded) if is_folded => (0x0c, folded.clone().into_bytes()),
            _ => (tag, value.to_vec()),
        };
        Some(Self {
            oid: oid.to_vec(),
            text,
            folded,
            canonical,
        })
    }
}

/// Relative distinguished names, the most general first.
#[derive(Clone, Debug)]
pub(super) struct DistinguishedName {
    pub(super) der: Vec<u8>,
    sets: Vec<Vec<Attribute>>,
}

impl DistinguishedName {
    pub(super) fn read(bytes: &[u8]) -> Option<Self> {
        let read = |set| der::each(SEQUENCE, set, Attribute::read).filter(|set| !set.is_empty());
        Some(Self {
            der: bytes.to_vec(),
            sets: der::each(SET, der::only(SEQUENCE, bytes)?, read)?,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sets.is_empty()
    }

    /// With `in_any_encoding`, attributes that print alike are equal, as they are in a principal.
    pub(super) fn starts_with(&self, prefix: &Self, in_any_encoding: bool) -> bool {
        fn keys(set: &[Attribute], in_any_encoding: bool) -> Vec<(&[u8], u8, &[u8])> {
            let keys = set.iter().map(|attribute| match &attribute.folded {
                Some(folded) if in_any_encoding => (&attribute.oid[..], 0x0c, folded.as_bytes()),
                _ => {
                    let (tag, value) = &attribute.canonical;
                    (&attribute.oid[..], *tag, &value[..])
                }
            });
            let mut keys: Vec<_> = keys.collect();
            keys.sort_unstable();
            keys
        }
        let mut pairs = self.sets.iter().zip(&prefix.sets);
        self.sets.len() >= prefix.sets.len()
            && pairs.all(|(own, other)| keys(own, in_any_encoding) == keys(other, in_any_encoding))
    }

    /// The most specific common name, if it is a host name or an address.
    pub(super) fn common_name(&self) -> Option<Name> {
        let mut attributes = self.sets.iter().rev().flatten();
        let found = attributes.find(|attribute| attribute.oid == COMMON_NAME)?;
        let Some(text) = &found.text else {
            return Some(Name::Opaque(DNS));
        };
        let address = text.split('%').next().unwrap_or_default();
        let is_numeric = |letter: char| letter.is_ascii_digit() || letter == '.';
        let is_hexadecimal = |letter: char| letter.is_ascii_hexdigit() || ".:".contains(letter);
        if let Ok(address) = text.parse::<IpAddr>() {
            Some(Name::of_address(address.to_canonical()))
        } else if text.contains('.') && text.chars().all(is_numeric)
            || address.matches(':').count() > 1 && address.chars().all(is_hexadecimal)
        {
            // Java also reads forms such as 10.1 as an address.
            Some(Name::Opaque(IP))
        } else {
            // Java takes a number for an address, and then fails to read it.
            let is_number = text.len() <= 15 && text.parse::<u32>().is_ok();
            (!is_number && !text.is_empty()).then(|| Name::Dns(text.to_ascii_lowercase()))
        }
    }

    pub(super) fn email_addresses(&self) -> impl Iterator<Item = Name> {
        let attributes = self.sets.iter().flatten();
        let addresses = attributes.filter(|attribute| attribute.oid == EMAIL_ADDRESS);
        addresses.map(|attribute| {
            let text = attribute
                .text
                .as_deref()
                .and_then(|it| ascii(it.as_bytes()));
            text.map_or(Name::Opaque(EMAIL), Name::Email)
        })
    }
}

impl PartialEq for DistinguishedName {
    fn eq(&self, other: &Self) -> bool {
        self.sets.len() == other.sets.len() && self.starts_with(other, false)
    }
}

/// A GeneralName. Text is in lower case.
#[derive(Clone, Debug)]
pub(super) enum Name {
    Email(String),
    Dns(String),
    Directory(DistinguishedName),
    /// Only the host.
    Uri(String),
    /// In a constraint, followed by a mask.
    Ip(Vec<u8>),
    /// A name with this tag that cannot be compared, so that any constraint on its kind rejects it.
    Opaque(u8),
}

impl Name {
    /// `None` if Java cannot read it.
    pub(super) fn read((tag, content): Element<'_>) -> Option<Self> {
        Some(match (tag, content.len()) {
            (EMAIL | DNS, _) if !content.is_ascii() => Self::Opaque(tag),
            (EMAIL, _) => {
                let address = ascii(content)?;
                let domain = address.split_once('@').map_or(&*address, |parts| parts.1);
                (!matches!(domain, "" | ".")).then_some(Self::Email(address))?
            }
            (DNS, _) => Self::Dns(ascii(content)?),
            (DIRECTORY, _) => Self::Directory(DistinguishedName::read(content)?),
            (URI, _) => Self::of_uri(&ascii(content)?)?,
            (IP, 4 | 8 | 16 | 32) => Self::Ip(content.to_vec()),
            // otherName
            (0xa0, _) => match der::elements(content)?[..] {
                [oid, (0xa0, _)] => der::content(OID, oid).map(|_| Self::Opaque(tag))?,
                _ => return None,
            },
            // registeredID
            (0x88, _) => der::content(OID, (OID, content)).map(|_| Self::Opaque(tag))?,
            _ => return None,
        })
    }

    pub(super) fn of_address(address: IpAddr) -> Self {
        Self::Ip(match address {
            IpAddr::V4(address) => address.octets().to_vec(),
            IpAddr::V6(address) => address.octets().to_vec(),
        })
    }

    /// RFC 2396, without IPv6 literals.
    fn of_uri(uri: &str) -> Option<Self> {
        let consists_of = |text: &str, symbols: &str| {
            let mut letters = text.chars();
            letters.all(|letter| letter.is_ascii_alphanumeric() || symbols.contains(letter))
        };
        let (uri_without_fragment, fragment) = uri.split_once('#').unwrap_or((uri, ""));
        let (scheme, rest) = uri_without_fragment.split_once(':')?;
        let mut escapes = uri.split('%').skip(1).map(|escape| escape.get(..2));
        let is_valid = scheme.starts_with(char::is_alphabetic)
            && consists_of(scheme, "+-.")
            && !matches!(rest, "" | "//")
            && consists_of(&[rest, fragment].concat(), ";/?:@&=+$,-_.!~*'()%")
            && escapes.all(|hex| hex.is_some_and(|it| it.chars().all(|it| it.is_ascii_hexdigit())));
        let authority = rest.strip_prefix("//").unwrap_or_default();
        let authority = authority.split(['/', '?']).next()?;
        let server = authority.split_once('@').map_or(authority, |parts| parts.1);
        let (host, port) = server.split_once(':').unwrap_or((server, ""));
        let has_host = is_host_name(host)
            && !host.ends_with('-')
            && !host.contains("-.")
            && host.rsplit('.').next()?.starts_with(char::is_alphabetic)
            && (port.is_empty() || !port.starts_with('+') && port.parse::<u16>().is_ok());
        (is_valid && !host.ends_with('.')).then(|| match has_host {
            true => Self::Uri(host.to_owned()),
            false => Self::Opaque(URI),
        })
    }

    pub(super) fn kind(&self) -> u8 {
        match self {
            Self::Email(_) => EMAIL,
            Self::Dns(_) => DNS,
            Self::Directory(_) => DIRECTORY,
            Self::Uri(_) => URI,
            Self::Ip(_) => IP,
            Self::Opaque(tag) => *tag,
        }
    }
}

pub(super) fn ascii(bytes: &[u8]) -> Option<String> {
    let text = String::from_utf8(bytes.to_ascii_lowercase()).ok();
    text.filter(|text| text.is_ascii())
}

pub(super) fn is_host_name(text: &str) -> bool {
    text.split('.').all(|label| {
        let mut letters = label.chars();
        letters.next().is_some_and(|it| it.is_ascii_alphanumeric())
            && letters.all(|letter| letter.is_ascii_alphanumeric() || letter == '-')
    })
}
