//! Reading the files that people name: traces, recordings, lists. An editor or a shell may have saved them anew, so what
//! a file says of its own encoding is heeded here, for all of them. The name `-` stands for standard input.

use crate::exit::Failure;
use crate::file_kind::no_text;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};
use std::path::Path;
use std::sync::OnceLock;

/// What came over standard input: a file may be read twice.
static STDIN: OnceLock<Vec<u8>> = OnceLock::new();

/// The mark that may stand before UTF-8.
const UTF_8_MARK: &[u8] = b"\xef\xbb\xbf";

/// An old code page looks like any other, so that none is guessed.
const NO_TEXT: &str = "it is neither UTF-8 nor UTF-16; expected it saved as UTF-8";

/// The whole text of a file.
///
/// # Errors
/// A file that cannot be read, or that is no text.
pub fn text(path: &Path) -> Result<String, Failure> {
    let mut text = String::new();
    let mut file = open(path).map_err(|source| failure(path, source))?;
    let read = file.read_to_string(&mut text);
    read.map_err(|source| match source.kind() {
        ErrorKind::InvalidData => failure(path, io::Error::new(source.kind(), NO_TEXT)),
        _ => failure(path, source),
    })?;
    Ok(text)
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

/// A file as UTF-8 without a mark, to be read piece by piece.
///
/// # Errors
/// A file that cannot be read, or that begins as something else than text.
pub fn open(path: &Path) -> io::Result<Box<dyn BufRead>> {
    decoded(bytes(path)?)
}

fn decoded(mut file: Box<dyn BufRead>) -> io::Result<Box<dyn BufRead>> {
    let start = file.fill_buf()?;
    if let Some(why) = no_text(start) {
        return Err(io::Error::new(ErrorKind::InvalidData, why));
    }
    if start.starts_with(UTF_8_MARK) {
        file.consume(UTF_8_MARK.len());
        return Ok(file);
    }
    // Whatever is read here begins with a letter or a sign of ASCII, so a zero beside it says which half comes first.
    let unit = match start {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => u16::from_be_bytes,
        _ => return Ok(file),
    };
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    // A half unit at the end was cut off: what stands before it is whole.
    let units = bytes.chunks_exact(2).map(|pair| unit([pair[0], pair[1]]));
    let text: Result<String, _> = char::decode_utf16(units).collect();
    let text = text.map_err(|_| io::Error::new(ErrorKind::InvalidData, NO_TEXT))?;
    let text = text.trim_start_matches('\u{feff}').to_owned();
    Ok(Box::new(Cursor::new(text)))
}

fn bytes(path: &Path) -> io::Result<Box<dyn BufRead>> {
    if path != Path::new("-") {
        return Ok(Box::new(BufReader::new(File::open(path)?)));
    }
    let bytes = match STDIN.get() {
        Some(bytes) => bytes,
        None => {
            let mut bytes = Vec::new();
            io::stdin().read_to_end(&mut bytes)?;
            STDIN.get_or_init(|| bytes)
        }
    };
    Ok(Box::new(bytes.as_slice()))
}

/// A file that cannot be read.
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
    fn a_text_is_the_same_however_it_was_saved() {
        const TEXT: &str = "story: Zoë is fenced 🦀\nscenario: smoke\n";
        let units = || TEXT.encode_utf16();
        let little: Vec<u8> = units().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = units().flat_map(u16::to_be_bytes).collect();
        for bytes in [
            TEXT.as_bytes().to_vec(),
            [UTF_8_MARK, TEXT.as_bytes()].concat(),
            [&[0xff, 0xfe], little.as_slice()].concat(),
            [&[0xfe, 0xff], big.as_slice()].concat(),
            little,
            big,
        ] {
            assert_eq!(saved(&bytes).ok().as_deref(), Some(TEXT), "{bytes:?}");
        }
    }

    #[test]
    fn what_is_no_text_is_refused_and_an_empty_file_is_empty() {
        assert!(saved(b"story: \xff").is_err());
        assert!(saved(b"\xff\xfe\x00\xd8").is_err());
        assert_eq!(saved(b"").ok().as_deref(), Some(""));
    }
}
