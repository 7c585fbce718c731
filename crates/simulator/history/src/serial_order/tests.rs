//! Transactions with many blind writes, which make the search guess and go back, against a walk through all states.

use super::*;
use seedstorm_base::rng::{RandomSource, RngKey, Seed};

const KEYS: usize = 4;

/// The last writer of each key.
type Held = [Option<u32>; KEYS];

/// Each read is of any earlier writer, so reads alone form no cycle. The hints are random.
fn draw(rng: &mut dyn RandomSource) -> Vec<Footprint> {
    let mut all: Vec<Footprint> = Vec::new();
    for _ in 0..10 {
        let mut next = Footprint { hint: [rng.next(); 2], ..Footprint::default() };
        for key in 0..KEYS as u32 {
            let writers: Vec<u32> = (0..).zip(&all).filter(|(_, it)| it.writes.contains(&key)).map(|it| it.0).collect();
            match rng.below(3) {
                0 => next.writes.push(key),
                1 if !writers.is_empty() => {
                    next.reads.push((key, Some(writers[rng.below(writers.len() as u64) as usize])));
                }
                _ => {}
            }
        }
        all.push(next);
    }
    all
}

fn after(all: &[Footprint], mut held: Held, place: usize) -> Option<Held> {
    let fits = all[place].reads.iter().all(|&(key, writer)| held[key as usize] == writer);
    all[place].writes.iter().for_each(|&key| held[key as usize] = Some(place as u32));
    fits.then_some(held)
}

fn has_order(all: &[Footprint], done: u32, held: Held, tried: &mut BTreeSet<(u32, Held)>) -> bool {
    let mut left = (0..all.len()).filter(|place| done >> place & 1 == 0);
    done.count_ones() as usize == all.len()
        || tried.insert((done, held))
            && left
                .any(|place| after(all, held, place).is_some_and(|held| has_order(all, done | 1 << place, held, tried)))
}

#[test]
fn an_order_explains_all_reads_and_a_conflict_means_that_none_does() {
    let [mut orders, mut after_guesses] = [0; 2];
    for seed in 0..400 {
        let all = draw(&mut RngKey::new(Seed(seed)).stream());
        match search(&all, false, &[], Limits::default()).0 {
            Found::Order(order) => {
                assert!(
                    order.iter().try_fold([None; KEYS], |held, &place| after(&all, held, place)).is_some(),
                    "{seed}"
                );
                orders += 1;
            }
            Found::Conflict(conflict) => {
                assert!(!has_order(&all, 0, [None; KEYS], &mut BTreeSet::new()), "{seed}");
                after_guesses += usize::from(conflict.choices.len() > 1);
            }
            Found::Unknown => panic!("{seed}: there is no limit"),
        }
    }
    assert!(orders > 50 && after_guesses > 50, "{orders} orders, {after_guesses} conflicts");
}
