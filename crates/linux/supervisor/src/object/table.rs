//! The objects of a machine, by their numbers. A number is never reused, but the memory of closed objects is freed.

use std::ops::{Index, IndexMut};

use super::{Kind, Object};

/// How many objects are allocated and freed together.
const CHUNK: usize = 128;

#[derive(Clone)]
pub(crate) struct Objects {
    /// A chunk is empty once all of its objects are closed.
    chunks: Vec<Vec<Object>>,
    /// The numbers of the other chunks, in order.
    in_use: Vec<usize>,
    count: usize,
    /// Stands for each object of an empty chunk.
    closed: Object,
}

impl Object {
    pub(crate) fn new(kind: Kind) -> Self {
        Self { kind, users: 0, is_blocking: true, async_owner: None, flock: None, watchers: Vec::new() }
    }

    fn is_gone(&self) -> bool {
        matches!(self.kind, Kind::Closed) && self.users == 0 && self.watchers.is_empty() && self.async_owner.is_none()
    }
}

impl Objects {
    pub(crate) fn new() -> Self {
        Self { chunks: Vec::new(), in_use: Vec::new(), count: 0, closed: Object::new(Kind::Closed) }
    }

    /// The number of the next object.
    pub(crate) fn len(&self) -> usize {
        self.count
    }

    pub(crate) fn push(&mut self, object: Object) {
        if self.count.is_multiple_of(CHUNK) {
            let chunks = &mut self.chunks;
            self.in_use.retain(|&number| {
                if chunks[number].iter().all(Object::is_gone) {
                    chunks[number] = Vec::new();
                }
                !chunks[number].is_empty()
            });
            self.in_use.push(chunks.len());
            chunks.push(Vec::new());
        }
        self.chunks[self.count / CHUNK].push(object);
        self.count += 1;
    }

    /// The numbers of all open objects and of some closed ones, in order.
    pub(crate) fn numbers(&self) -> impl Iterator<Item = usize> {
        self.in_use.iter().flat_map(|&chunk| (chunk * CHUNK..).take(self.chunks[chunk].len()))
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Object> {
        self.chunks.iter_mut().flatten()
    }
}

impl Index<usize> for Objects {
    type Output = Object;

    fn index(&self, number: usize) -> &Object {
        self.chunks[number / CHUNK].get(number % CHUNK).unwrap_or(&self.closed)
    }
}

impl IndexMut<usize> for Objects {
    fn index_mut(&mut self, number: usize) -> &mut Object {
        let chunk = number / CHUNK;
        if self.chunks[chunk].is_empty() {
            self.chunks[chunk] = vec![self.closed.clone(); CHUNK];
            self.in_use.insert(self.in_use.partition_point(|&other| other < chunk), chunk);
        }
        &mut self.chunks[chunk][number % CHUNK]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closed_objects_are_freed_and_open_ones_keep_their_numbers() {
        let mut objects = Objects::new();
        (0..10_000)
            .for_each(|number| objects.push(Object::new(if number == 5_000 { Kind::Null } else { Kind::Closed })));
        assert!(objects.numbers().count() < 2 * CHUNK && objects.len() == 10_000);
        assert_eq!(objects.numbers().find(|&number| !objects[number].is_gone()), Some(5_000));
        objects[7].users = 1;
        assert!(!objects[7].is_gone() && objects[8].is_gone() && objects.numbers().is_sorted());
    }
}
