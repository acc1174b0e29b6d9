//! Subject names as `X500Principal.getName()` prints them, the form that ACLs and principal mapping rules match.

use x509_parser::asn1_rs::{Oid, Tag, ToDer};
use x509_parser::x509::AttributeTypeAndValue;

use crate::error::Error;

/// RFC 2253, section 2.3. Any other attribute prints as its OID and its encoding in hex.
const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

/// The subject of a DER certificate, for example `CN=alice,O=Example,C=DE`.
///
/// # Errors
/// The certificate is malformed.
pub fn subject_name(certificate: &[u8]) -> Result<String, Error> {
    let (_, certificate) = x509_parser::parse_x509_certificate(certificate).map_err(invalid)?;
    let mut names = Vec::new();
    for name in certificate.subject().iter() {
        names.push(
            name.iter()
                .map(attribute)
                .collect::<Result<Vec<_>, _>>()?
                .join("+"),
        );
    }
    names.reverse();
    Ok(names.join(","))
}

fn invalid(cause: impl std::fmt::Display) -> Error {
    Error::new("invalid certificate", cause)
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> Result<String, Error> {
    let oid = attribute.attr_type().to_id_string();
    let keyword = keyword(attribute.attr_type());
    let value = attribute.attr_value();
    if let (Some(keyword), Some(text)) = (keyword, text(value.tag(), value.data)) {
        return Ok(format!("{keyword}={}", escape(&text)));
    }
    let der = value.to_der_vec().map_err(invalid)?;
    let hex: Vec<_> = der.iter().map(|it| format!("{it:02x}")).collect();
    Ok(format!("{}=#{}", keyword.unwrap_or(&oid), hex.concat()))
}

pub(crate) fn keyword(oid: &Oid<'_>) -> Option<&'static str> {
    let oid = oid.to_id_string();
    KEYWORDS.iter().find(|it| it.0 == oid).map(|it| it.1)
}

/// Never lossy: two subjects must not become one principal.
pub(crate) fn text(tag: Tag, bytes: &[u8]) -> Option<String> {
    match tag {
        Tag::Utf8String | Tag::PrintableString | Tag::Ia5String | Tag::GeneralString => {
            String::from_utf8(bytes.to_vec()).ok()
        }
        Tag::TeletexString => Some(bytes.iter().copied().map(char::from).collect()),
        Tag::BmpString => {
            let (units, []) = bytes.as_chunks() else {
                return None;
            };
            char::decode_utf16(units.iter().copied().map(u16::from_be_bytes))
                .map(Result::ok)
                .collect()
        }
        _ => None,
    }
}

fn escape(text: &str) -> String {
    const PADDING: [char; 2] = [' ', '\r'];
    let unpadded =
        text.len() - text.trim_start_matches(PADDING).len()..text.trim_end_matches(PADDING).len();
    let mut escaped = String::new();
    for (index, letter) in text.char_indices() {
        if letter == '\0' {
            escaped.push_str("\\00");
            continue;
        }
        if ",=+<>#;\"\\".contains(letter) || !unpadded.contains(&index) {
            escaped.push('\\');
        }
        escaped.push(letter);
    }
    escaped
}
