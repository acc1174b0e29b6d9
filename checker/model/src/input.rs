//! Reads user-supplied files: traces, recordings and lists. An editor or shell may have re-encoded them, so a byte order mark
//! selects their encoding. The name `-` means standard input.

use crate::exit::Failure;
use crate::file_kind::binary_hint;
use encoding_rs::{Encoding, UTF_8};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};
use std::path::Path;
use std::sync::OnceLock;

/// Standard input, cached because a file may be read twice.
static STDIN: OnceLock<Vec<u8>> = OnceLock::new();

const NO_MARK: &str =
    "it is binary, or UTF-16 without a byte order mark; expected it saved as UTF-8";

/// Legacy code pages are indistinguishable, so none is guessed.
const NO_TEXT: &str = "it is neither UTF-8 nor UTF-16; expected it saved as UTF-8";

/// Reads a whole file as text.
///
/// # Errors
/// If the file cannot be read or is not text.
pub fn text(path: &Path) -> Result<String, Failure> {
    let file = open(path).map_err(|source| failure(path, source))?;
    io::read_to_string(file).map_err(|source| match source.kind() {
        ErrorKind::InvalidData => failure(path, io::Error::new(source.kind(), NO_TEXT)),
        _ => failure(path, source),
    })
}

/// The text of a scenario or trace file, with CR line ends converted to LF. Reading stops at the size limit.
///
/// # Errors
/// A file that cannot be read, is not text, or is too large.
pub fn small_text(path: &Path) -> Result<String, Failure> {
    const LIMIT: u64 = 4 << 20;
    let read = || {
        let source: Box<dyn Read> = match path == Path::new("-") {
            true => Box::new(io::stdin()),
            false => Box::new(File::open(path)?),
        };
        let mut bytes = Vec::new();
        if source.take(LIMIT + 1).read_to_end(&mut bytes)? as u64 > LIMIT {
            return Err(io::Error::other("it is too large; expected at most 4 MiB"));
        }
        let text = io::read_to_string(decoded(Box::new(Cursor::new(bytes)))?);
        text.map_err(|_| io::Error::other(NO_TEXT))
    };
    let text = read().map_err(|source| failure(path, source))?;
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

/// Opens a file as a UTF-8 stream without a byte order mark.
///
/// # Errors
/// If the file cannot be read or does not start as text.
pub fn open(path: &Path) -> io::Result<Box<dyn BufRead>> {
    if path != Path::new("-") {
        return decoded(Box::new(BufReader::new(File::open(path)?)));
    }
    if STDIN.get().is_none() {
        let mut bytes = Vec::new();
        io::stdin().read_to_end(&mut bytes)?;
        STDIN.get_or_init(|| bytes);
    }
    decoded(Box::new(STDIN.wait().as_slice()))
}

fn decoded(mut file: Box<dyn BufRead>) -> io::Result<Box<dyn BufRead>> {
    let start = file.fill_buf()?;
    if let Some(why) = binary_hint(start) {
        return Err(io::Error::new(ErrorKind::InvalidData, why));
    }
    if let [0, ..] | [_, 0, ..] = start {
        return Err(io::Error::new(ErrorKind::InvalidData, NO_MARK));
    }
    let (encoding, mark_length) = Encoding::for_bom(start).unwrap_or((UTF_8, 0));
    file.consume(mark_length);
    if encoding == UTF_8 {
        return Ok(file);
    }
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    // Ignore a truncated final code unit; the text before it is intact.
    let units = &bytes[..bytes.len() / 2 * 2];
    let text = encoding.decode_without_bom_handling_and_without_replacement(units);
    let text = text.ok_or_else(|| io::Error::new(ErrorKind::InvalidData, NO_TEXT))?;
    Ok(Box::new(Cursor::new(text.into_owned())))
}

/// The error for an unreadable file.
pub fn failure(path: &Path, source: io::Error) -> Failure {
    Failure::File {
        verb: "read",
        path: path.display().to_string(),
        source,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn saved(bytes: &[u8]) -> Result<String, Failure> {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        std::fs::write(file.path(), bytes).expect("it is written");
        text(file.path())
    }

    #[test]
    fn a_byte_order_mark_selects_the_encoding() {
        const TEXT: &str = "story: Zoë is fenced 🦀\nscenario: smoke\n";
        let units = || TEXT.encode_utf16();
        let little: Vec<u8> = units().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = units().flat_map(u16::to_be_bytes).collect();
        for bytes in [
            TEXT.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", TEXT.as_bytes()].concat(),
            [&[0xff, 0xfe], little.as_slice()].concat(),
            [&[0xfe, 0xff], big.as_slice()].concat(),
            [&[0xff, 0xfe], little.as_slice(), b"x"].concat(),
        ] {
            assert_eq!(saved(&bytes).ok().as_deref(), Some(TEXT), "{bytes:?}");
        }
    }

    #[test]
    fn invalid_encodings_are_rejected_and_an_empty_file_is_accepted() {
        assert!(saved(b"story: \xff").is_err());
        assert!(saved(b"\xff\xfe\x00\xd8").is_err());
        let unmarked = saved(b"P\0:\0").expect_err("no mark").to_string();
        assert!(unmarked.contains("byte order mark"), "{unmarked}");
        assert_eq!(saved(b"").ok().as_deref(), Some(""));
    }
}
