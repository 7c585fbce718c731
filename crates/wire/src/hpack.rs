//! The header compression of HTTP/2 (RFC 7541). The tables and the Huffman code are those of `httlib`, whose own
//! decoder panics on truncated input.

use httlib_hpack::table::Table;
use httlib_huffman::DecoderSpeed;

/// The largest dynamic table that a peer may choose.
const LARGEST_TABLE: u32 = 1 << 20;

/// A name and its value.
pub(super) type Field = (Vec<u8>, Vec<u8>);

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
pub(super) fn decode(table: &mut Table<'_>, mut block: &[u8], wanted: &[&str]) -> Option<Vec<Field>> {
    let (input, mut fields) = (&mut block, Vec::<Field>::new());
    let mut keep = |name: &[u8], value: &[u8]| {
        if wanted.iter().any(|it| it.as_bytes() == name) && fields.iter().all(|(known, _)| known != name) {
            fields.push((name.to_vec(), value.to_vec()));
        }
    };
    while let Some(&first) = input.first() {
        match first {
            0x80.. => table.get(integer(input, 7)?).map(|(name, value)| keep(name, value))?,
            0x20..0x40 => table.update_max_dynamic_size(integer(input, 5).filter(|&size| size <= LARGEST_TABLE)?),
            _ => {
                let is_indexed = first >= 0x40;
                let name = match integer(input, if is_indexed { 6 } else { 4 })? {
                    0 => string(input)?,
                    index => table.get(index)?.0.to_vec(),
                };
                let value = string(input)?;
                keep(&name, &value);
                is_indexed.then(|| table.insert(name, value));
            }
        }
    }
    Some(fields)
}
