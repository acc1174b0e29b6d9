//! The GS2 header (RFC 5801), which starts the first message of SCRAM and OAUTHBEARER.

/// The authorization ID, which may be empty, and the text after the header. `None` if the client requires channel binding.
pub(super) fn split(message: &str) -> Option<(String, &str)> {
    let rest = message.strip_prefix(['n', 'y'])?.strip_prefix(',')?;
    match rest.split_once(',')? {
        ("", rest) => Some((String::new(), rest)),
        (id, rest) => Some((unescape(id.strip_prefix("a=")?)?, rest)),
    }
}

/// Decodes a `saslname`.
pub(super) fn unescape(name: &str) -> Option<String> {
    let mut escapes = name.split('=').skip(1);
    let is_valid = escapes.all(|it| it.starts_with("2C") || it.starts_with("3D"));
    is_valid.then(|| name.replace("=2C", ",").replace("=3D", "="))
}
