//! The header compression of HTTP/2 (RFC 7541). The tables and the Huffman code are those of `httlib`, whose own
//! decoder panics on truncated input.

use std::collections::BTreeMap;

use httlib_hpack::table::Table;
use httlib_huffman::DecoderSpeed;

use crate::value::lossy;

/// The largest dynamic table that a peer may choose.
const MAX_TABLE_BYTES: u32 = 1 << 20;
/// How many bytes of a header's value are returned.
const MAX_FIELD_BYTES: usize = 4096;

/// The values of some headers, by their names.
pub(crate) type Fields = BTreeMap<&'static str, String>;

/// The headers that one side has sent and may refer to.
#[derive(Default)]
pub(crate) struct HeaderTable(Table<'static>);

impl Clone for HeaderTable {
    fn clone(&self) -> Self {
        let mut copy = Table::with_dynamic_size(self.0.max_dynamic_size());
        let entries: Vec<_> = self.0.iter().skip(copy.len()).collect();
        for (name, value) in entries.into_iter().rev() {
            copy.insert(name.to_vec(), value.to_vec());
        }
        Self(copy)
    }
}

/// Takes an integer that begins in the lowest bits of the next byte.
fn integer(input: &mut &[u8], bits: u32) -> Option<u32> {
    let full = (1 << bits) - 1;
    let mut number = u32::from(*input.split_off_first()?) & full;
    if number < full {
        return Some(number);
    }
    for shift in [0, 7, 14, 21] {
        let byte = *input.split_off_first()?;
        number += u32::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

fn string(input: &mut &[u8]) -> Option<Vec<u8>> {
    let (is_coded, length) = (*input.first()? >= 0x80, integer(input, 7)? as usize);
    let (bytes, mut decoded) = (input.split_off(..length)?, Vec::new());
    if !is_coded {
        return Some(bytes.to_vec());
    }
    httlib_huffman::decode(bytes, &mut decoded, DecoderSpeed::FourBits).ok().map(|()| decoded)
}

/// Decodes a header block, and returns the fields with these names.
pub(crate) fn decode(
    HeaderTable(table): &mut HeaderTable,
    mut block: &[u8],
    wanted: &[&'static str],
) -> Option<Fields> {
    let input = &mut block;
    let mut fields = Fields::new();
    let mut keep = |name: &[u8], value: &[u8]| {
        if let Some(name) = wanted.iter().find(|it| it.as_bytes() == name) {
            fields.entry(name).or_insert_with(|| lossy(&value[..value.len().min(MAX_FIELD_BYTES)]));
        }
    };
    while let Some(&first) = input.first() {
        match first {
            0x80.. => table.get(integer(input, 7)?).map(|(name, value)| keep(name, value))?,
            0x20..0x40 => table.update_max_dynamic_size(integer(input, 5).filter(|&size| size <= MAX_TABLE_BYTES)?),
            _ => {
                let is_indexed = first >= 0x40;
                let name = match integer(input, if is_indexed { 6 } else { 4 })? {
                    0 => string(input)?,
                    index => table.get(index)?.0.to_vec(),
                };
                let value = string(input)?;
                keep(&name, &value);
                if is_indexed {
                    table.insert(name, value);
                }
            }
        }
    }
    Some(fields)
}
