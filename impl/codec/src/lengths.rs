//! Validates the lengths in a message before it is decoded, so that no count on the wire decides how much memory is allocated.

use kafka_protocol::messages::ApiKey;

use super::error::{InvalidRequest, WireError};
use super::limits::Size;
use super::reader::unsigned_varint;

/// The type of a field.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    /// A number or flag of this many bytes.
    Fixed(usize),
    /// A string or byte string with a 16-bit length before it in plain versions, a varint
    /// (length + 1) in flexible ones.
    Text,
    /// Like [`Kind::Text`], with a 32-bit length in plain versions.
    Blob,
    /// An array of structures with these fields.
    Array(&'static [Field]),
    /// An array of bare values of this many bytes, which end with no tagged fields.
    Values(usize),
    /// An array of bare strings.
    Texts,
    /// A tagged field, which may appear at the end of a structure in a flexible version.
    Tagged(u32, &'static Kind),
    /// A structure.
    Struct(&'static [Field]),
}

/// A field and the versions that have it.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// First version with the field.
    pub from: i16,
    /// Last version with the field.
    pub to: i16,
    /// The field's type.
    pub kind: Kind,
}

impl Field {
    /// A field of every version.
    pub const fn always(kind: Kind) -> Self {
        Self::between(0, i16::MAX, kind)
    }

    /// A field of version `from` and later.
    pub const fn since(from: i16, kind: Kind) -> Self {
        Self::between(from, i16::MAX, kind)
    }

    /// A field of versions `from` to `to`.
    pub const fn between(from: i16, to: i16, kind: Kind) -> Self {
        Self { from, to, kind }
    }
}

/// A message: its fields, and the first version that is flexible.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    /// First version with compact lengths and tagged fields.
    pub flexible_from: i16,
    /// Fields in wire order, without the tagged fields that end a flexible structure.
    pub fields: &'static [Field],
}

/// Validates `bytes` against the schema `shape`: every count and length fits the remaining input, and no bytes are left over.
///
/// # Errors
/// [`WireError::Malformed`] with the byte offset.
pub fn check(shape: &Shape, version: i16, bytes: &[u8]) -> Result<(), WireError> {
    let parts = parts(shape, version, bytes)?;
    if parts.end == bytes.len() {
        Ok(())
    } else {
        Err(malformed_at("bytes after the end", parts.end))
    }
}

/// Where the parts of a message end, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parts {
    /// The fields; the tagged fields of a flexible version follow.
    pub fields: usize,
    /// The message.
    pub end: usize,
}

/// As [`check`], but allows trailing bytes, which clients ignore in responses.
///
/// # Errors
/// As [`check`].
pub fn parts(shape: &Shape, version: i16, bytes: &[u8]) -> Result<Parts, WireError> {
    let mut walk = Walk::new(bytes, version, version >= shape.flexible_from, None);
    walk.fields(shape.fields)?;
    let fields = walk.at;
    if walk.flexible {
        walk.tags(shape.fields)?;
    }
    Ok(Parts {
        fields,
        end: walk.at,
    })
}

/// How many bytes the tagged fields at the start of `bytes` take.
///
/// # Errors
/// [`WireError::Malformed`] where they do not fit.
pub fn skip_tagged_fields(bytes: &[u8]) -> Result<usize, WireError> {
    // The limit on tagged fields is the same for every API.
    let mut walk = Walk::new(bytes, 0, true, Some(ApiKey::ApiVersions));
    walk.tags(&[])?;
    Ok(walk.at)
}

/// As [`parts`], for a request. The walk stops at the first size limit that the request exceeds.
pub fn check_request(
    api: ApiKey,
    shape: &Shape,
    version: i16,
    bytes: &[u8],
) -> Result<Size, InvalidRequest> {
    let mut walk = Walk::new(bytes, version, version >= shape.flexible_from, Some(api));
    let walked = walk.structure(shape.fields);
    walk.size.check(api)?;
    walked.map_err(InvalidRequest::Malformed)?;
    Ok(walk.size)
}

struct Walk<'a> {
    bytes: &'a [u8],
    at: usize,
    version: i16,
    flexible: bool,
    /// The API whose size limits apply.
    limited: Option<ApiKey>,
    size: Size,
    depth: usize,
    /// The bytes of the strings so far in the enclosing structures.
    qualifier_bytes: usize,
}

impl<'a> Walk<'a> {
    fn new(bytes: &'a [u8], version: i16, flexible: bool, limited: Option<ApiKey>) -> Self {
        Self {
            bytes,
            at: 0,
            version,
            flexible,
            limited,
            size: Size::default(),
            depth: 0,
            qualifier_bytes: 0,
        }
    }

    fn structure(&mut self, fields: &[Field]) -> Result<(), WireError> {
        let outer = (self.depth, self.qualifier_bytes);
        self.depth += 1;
        self.fields(fields)?;
        (self.depth, self.qualifier_bytes) = outer;
        if self.flexible {
            self.tags(fields)
        } else {
            Ok(())
        }
    }

    fn fields(&mut self, fields: &[Field]) -> Result<(), WireError> {
        for field in fields {
            if (field.from..=field.to).contains(&self.version) {
                match field.kind {
                    // The only untagged structure in a served request is the nullable cursor of DescribeTopicPartitions.
                    Kind::Struct(fields)
                        if self.limited == Some(ApiKey::DescribeTopicPartitions) =>
                    {
                        self.nullable_structure(fields)?
                    }
                    kind => self.value(kind)?,
                }
            }
        }
        Ok(())
    }

    /// A byte precedes it, which is negative for null.
    fn nullable_structure(&mut self, fields: &[Field]) -> Result<(), WireError> {
        self.skip(1)?;
        match self.bytes[self.at - 1].cast_signed() {
            ..0 => Ok(()),
            0.. => self.structure(fields),
        }
    }

    fn value(&mut self, kind: Kind) -> Result<(), WireError> {
        match kind {
            Kind::Fixed(size) => self.skip(size),
            Kind::Text => {
                self.qualifier_bytes += self.text()?;
                Ok(())
            }
            Kind::Blob => {
                let length = self.length(4)?;
                self.skip(length)
            }
            Kind::Array(fields) => {
                for _ in 0..self.count()? {
                    self.structure(fields)?;
                }
                Ok(())
            }
            Kind::Values(size) => {
                let bytes = self.count()?.saturating_mul(size);
                self.skip(bytes)
            }
            Kind::Texts => {
                for _ in 0..self.count()? {
                    self.text()?;
                }
                Ok(())
            }
            Kind::Struct(fields) => self.structure(fields),
            Kind::Tagged(..) => Ok(()),
        }
    }

    /// Skips a string and returns its length.
    fn text(&mut self) -> Result<usize, WireError> {
        let length = self.length(2)?;
        self.skip(length)?;
        self.size.longest_string = self.size.longest_string.max(length);
        self.size.expanded_bytes = self.size.expanded_bytes.saturating_add(length);
        Ok(length)
    }

    fn check_limits(&self) -> Result<(), WireError> {
        match self
            .limited
            .is_some_and(|api| self.size.check(api).is_err())
        {
            true => Err(self.malformed("size limit exceeded")),
            false => Ok(()),
        }
    }

    /// An element count. Each element takes at least one byte.
    fn count(&mut self) -> Result<usize, WireError> {
        let count = self.length(4)?;
        if count > self.bytes.len() - self.at {
            return Err(self.malformed("more elements than bytes"));
        }
        self.size.elements += count;
        self.size.resources += if self.depth == 1 { count } else { 0 };
        let expanded = count.saturating_mul(self.qualifier_bytes);
        self.size.expanded_bytes = self.size.expanded_bytes.saturating_add(expanded);
        self.check_limits()?;
        Ok(count)
    }

    /// A length or count; null counts as 0.
    fn length(&mut self, plain_bytes: usize) -> Result<usize, WireError> {
        if self.flexible {
            return Ok((self.varint()?.saturating_sub(1)) as usize);
        }
        let start = self.at;
        self.skip(plain_bytes)?;
        let signed = match plain_bytes {
            2 => i64::from(i16::from_be_bytes([
                self.bytes[start],
                self.bytes[start + 1],
            ])),
            _ => i64::from(i32::from_be_bytes([
                self.bytes[start],
                self.bytes[start + 1],
                self.bytes[start + 2],
                self.bytes[start + 3],
            ])),
        };
        match signed {
            -1 => Ok(0),
            length => usize::try_from(length).map_err(|_| self.malformed("negative length")),
        }
    }

    fn tags(&mut self, fields: &[Field]) -> Result<(), WireError> {
        for _ in 0..self.varint()? {
            self.size.tagged_fields += 1;
            self.check_limits()?;
            let tag = self.varint()?;
            let size = self.varint()? as usize;
            let start = self.at;
            self.skip(size)?;
            let known = fields.iter().find_map(|field| match field.kind {
                Kind::Tagged(number, inner) if number == tag => Some(*inner),
                _ => None,
            });
            if let Some(kind) = known {
                let end = self.at;
                self.at = start;
                self.value(kind)?;
                if self.at != end {
                    return Err(self.malformed("tagged field of another size"));
                }
            }
        }
        Ok(())
    }

    fn varint(&mut self) -> Result<u32, WireError> {
        let (value, length) =
            unsigned_varint(&self.bytes[self.at..]).map_err(|cause| self.malformed(cause))?;
        self.at += length;
        Ok(value)
    }

    fn skip(&mut self, size: usize) -> Result<(), WireError> {
        if size > self.bytes.len() - self.at {
            return Err(self.malformed("ends too early"));
        }
        self.at += size;
        Ok(())
    }

    fn malformed(&self, what: &str) -> WireError {
        malformed_at(what, self.at)
    }
}

fn malformed_at(what: &str, at: usize) -> WireError {
    WireError::Malformed(format!("{what} at byte {at}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: Shape = Shape {
        flexible_from: 2,
        fields: &[Field::always(Kind::Array(&[Field::always(Kind::Text)]))],
    };

    #[test]
    fn an_array_count_larger_than_the_frame_is_rejected() {
        let hostile = [0x7f, 0xff, 0xff, 0xff, 0, 0];
        assert!(check(&PLAIN, 0, &hostile).is_err());
        let flexible = [0xff, 0xff, 0xff, 0xff, 0x0f];
        assert!(check(&PLAIN, 2, &flexible).is_err());
    }

    #[test]
    fn a_message_that_fits_passes() {
        assert!(check(&PLAIN, 0, &[0, 0, 0, 1, 0, 1, b'a']).is_ok());
        assert!(check(&PLAIN, 2, &[2, 2, b'a', 0, 0]).is_ok());
        assert!(check(&PLAIN, 0, &[0xff, 0xff, 0xff, 0xff]).is_ok(), "null");
    }

    #[test]
    fn trailing_bytes_truncation_and_invalid_lengths_are_rejected() {
        assert!(check(&PLAIN, 0, &[0, 0, 0, 1, 0, 1, b'a', 0]).is_err());
        assert!(check(&PLAIN, 0, &[0, 0, 0, 1, 0, 2, b'a']).is_err());
        assert!(check(&PLAIN, 0, &[0, 0, 0, 1, 0x80, 0, b'a']).is_err());
        assert!(check(&PLAIN, 2, &[0xff, 0xff, 0xff, 0xff, 0xff, 0xff]).is_err());
    }
}
