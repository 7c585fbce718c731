//! Damages a file on the disk.

use seedstorm_model::process::{Damage, RandomSource};

use super::inode::{BLOCK, FileId, is_initial_time};
use super::tree::Tree;

/// Selects one of the files that programs have written, whatever its size, and one of its written bytes. Returns
/// whether there is such a file.
pub(super) fn strike(tree: &mut Tree, damage: Damage, rng: &mut dyn RandomSource) -> bool {
    let is_own = |file: FileId| tree.status(file).is_ok_and(|status| !is_initial_time(status.times.modified));
    // Zeros at the end are usually room that was reserved.
    let used =
        |(start, page): (u64, &[u8])| page.iter().rposition(|&byte| byte != 0).map(|last| start + last as u64 + 1);
    let files = tree.data.iter().filter_map(|(&file, data)| Some((file, data.pages().rev().find_map(used)?)));
    let files: Vec<(FileId, u64)> = files.filter(|&(file, _)| is_own(file)).collect();
    let Some(&(file, used)) = files.get(rng.below(files.len().max(1) as u64) as usize) else { return false };
    corrupt(tree, (file, used), damage, rng);
    true
}

/// Damages a file within its first `used` bytes.
fn corrupt(tree: &mut Tree, (file, used): (FileId, u64), damage: Damage, rng: &mut dyn RandomSource) {
    let at = rng.below(used);
    let (page, pages) = (at / BLOCK * BLOCK, used.div_ceil(BLOCK));
    let mut bytes = tree.page(file, page).to_vec();
    match damage {
        Damage::Bit => bytes[(at - page) as usize] ^= 1 << rng.below(8),
        Damage::Misplaced if pages > 1 => {
            let (other, length) = ((at / BLOCK + 1 + rng.below(pages - 1)) % pages * BLOCK, bytes.len());
            bytes = tree.page(file, other).to_vec();
            bytes.resize(length, 0);
        }
        Damage::Block | Damage::Misplaced => bytes.fill(0),
        Damage::Truncated => return tree.edit(file, |data| data.set_length(at)),
        Damage::Unreadable => return tree.edit(file, |data| data.spoil(page)),
    }
    tree.write(file, page, &bytes, None);
}
