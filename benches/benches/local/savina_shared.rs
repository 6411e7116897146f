//! Savina microbenchmarks in which many actors contend for one: chameneos, dining philosophers and
//! concurrent dictionary.

use std::collections::HashMap;

use akt::prelude::*;
use akt_benches::now;
use akt_benches::suite::count::DONE;
use akt_benches::suite::fill::fill;

use crate::savina::lot;
use crate::workload::{Bench, Results, Workload, rate, workload};

pub(crate) fn workloads() -> Vec<Workload> {
    vec![
        workload("savina: chameneos", chameneos),
        workload("savina: dining philosophers", philosophers),
        workload("savina: concurrent dictionary", dictionary),
    ]
}

/// A creature with one of three colors, which changes when it meets another.
#[actor]
struct Chameneo {
    mall: MallRef,
    colour: u8,
    met: u64,
}

#[handlers]
impl Chameneo {
    #[handler]
    pub fn go(&mut self, ctx: &Ctx<Self>) {
        self.mall.enter(ctx.this(), self.colour).tell().unwrap();
    }

    #[handler]
    pub fn meet(&mut self, other: u8, ctx: &Ctx<Self>) {
        if other != self.colour {
            // Take the remaining color out of 0, 1 and 2.
            self.colour = 3 - self.colour - other;
        }
        self.met += 1;
        self.go(ctx);
    }

    #[handler]
    pub fn met(&self) -> u64 {
        self.met
    }
}

/// Pairs up creatures until the meeting limit is reached.
#[actor]
struct Mall {
    waiting: Option<(ChameneoRef, u8)>,
    left: u64,
    outside: u64,
    creatures: u64,
}

#[handlers]
impl Mall {
    #[handler]
    pub fn open(&mut self, meetings: u64) {
        self.left = meetings;
        self.outside = 0;
    }

    #[handler]
    pub fn enter(&mut self, who: ChameneoRef, colour: u8) {
        if self.left == 0 {
            self.outside += 1;
            if self.outside == self.creatures {
                DONE.add();
            }
        } else if let Some((other, others)) = self.waiting.take() {
            self.left -= 1;
            other.meet(colour).tell().unwrap();
            who.meet(others).tell().unwrap();
        } else {
            self.waiting = Some((who, colour));
        }
    }
}

/// 100 creatures: counts the meetings.
fn chameneos(bench: &Bench) -> Results {
    const CREATURES: u64 = 100;
    let mall = bench.spawn(Mall {
        waiting: None,
        left: 0,
        outside: 0,
        creatures: CREATURES,
    });
    let creatures: Vec<_> = (0..CREATURES)
        .map(|number| {
            bench.spawn(Chameneo {
                mall: mall.clone(),
                colour: (number % 3) as u8,
                met: 0,
            })
        })
        .collect();
    let mut all = 0;
    let per_second = fill(bench.time, 1, |meetings| {
        let goal = DONE.now() + 1;
        let mall = mall.clone();
        let going = creatures.clone();
        let start = now();
        bench.task(async move {
            mall.open(meetings).tell().unwrap();
            going.iter().for_each(|one| one.go().tell().unwrap());
        });
        DONE.wait(goal);
        all += meetings;
        start.elapsed()
    });
    let met = bench.finish(async move {
        let mut met = 0;
        for creature in &creatures {
            met += creature.met().await.unwrap();
        }
        met
    });
    assert_eq!(met, 2 * all, "two are in each meeting");
    rate("savina: chameneos", per_second)
}

/// Eats a fixed number of meals, retrying when the forks are taken.
#[actor]
struct Philosopher {
    seat: usize,
    table: TableRef,
    left: u64,
}

#[handlers]
impl Philosopher {
    #[handler]
    pub fn dine(&mut self, meals: u64, ctx: &Ctx<Self>) {
        self.left = meals;
        self.hungry(ctx);
    }

    #[handler]
    pub fn refused(&mut self, ctx: &Ctx<Self>) {
        self.hungry(ctx);
    }

    #[handler]
    pub fn eat(&mut self, ctx: &Ctx<Self>) {
        self.table.done(self.seat).tell().unwrap();
        self.left -= 1;
        if self.left == 0 {
            DONE.add();
        } else {
            self.hungry(ctx);
        }
    }

    fn hungry(&self, ctx: &Ctx<Self>) {
        self.table.hungry(self.seat, ctx.this()).tell().unwrap();
    }
}

/// Grants both forks or neither.
#[actor]
struct Table {
    taken: Vec<bool>,
    meals: u64,
}

#[handlers]
impl Table {
    #[handler]
    pub fn hungry(&mut self, seat: usize, who: PhilosopherRef) {
        let next = (seat + 1) % self.taken.len();
        if self.taken[seat] || self.taken[next] {
            who.refused().tell().unwrap();
        } else {
            self.taken[seat] = true;
            self.taken[next] = true;
            self.meals += 1;
            who.eat().tell().unwrap();
        }
    }

    #[handler]
    pub fn done(&mut self, seat: usize) {
        let next = (seat + 1) % self.taken.len();
        assert!(self.taken[seat] && self.taken[next]);
        self.taken[seat] = false;
        self.taken[next] = false;
    }

    #[handler]
    pub fn meals(&mut self) -> u64 {
        std::mem::take(&mut self.meals)
    }
}

/// 20 philosophers: counts the meals.
fn philosophers(bench: &Bench) -> Results {
    const SEATS: usize = 20;
    let table = bench.spawn(Table {
        taken: vec![false; SEATS],
        meals: 0,
    });
    let philosophers: Vec<_> = (0..SEATS)
        .map(|seat| {
            bench.spawn(Philosopher {
                seat,
                table: table.clone(),
                left: 0,
            })
        })
        .collect();
    let per_second = fill(bench.time, SEATS as u64, |meals| {
        let goal = DONE.now() + SEATS as u64;
        let philosophers = philosophers.clone();
        let start = now();
        bench.task(async move {
            for philosopher in &philosophers {
                philosopher.dine(meals / SEATS as u64).tell().unwrap();
            }
        });
        DONE.wait(goal);
        let took = start.elapsed();
        let table = table.clone();
        let eaten = bench.finish(async move { table.meals().await });
        assert_eq!(eaten, Ok(meals));
        took
    });
    rate("savina: dining philosophers", per_second)
}

/// The number of dictionary keys.
const WORDS: u64 = 512 * 1024;

#[actor]
struct Dictionary {
    words: HashMap<u64, u64>,
    asked: u64,
}

#[handlers]
impl Dictionary {
    #[handler]
    pub fn write(&mut self, word: u64, meaning: u64, from: WriterRef) {
        self.asked += 1;
        self.words.insert(word, meaning);
        from.answer(Some(meaning)).tell().unwrap();
    }

    #[handler]
    pub fn read(&mut self, word: u64, from: WriterRef) {
        self.asked += 1;
        from.answer(self.words.get(&word).copied()).tell().unwrap();
    }

    #[handler]
    pub fn asked(&mut self) -> u64 {
        std::mem::take(&mut self.asked)
    }
}

/// Sends 90% reads and 10% writes.
#[actor]
struct Writer {
    dictionary: DictionaryRef,
    left: u64,
    lot: u64,
}

#[handlers]
impl Writer {
    #[handler]
    pub fn work(&mut self, requests: u64, ctx: &Ctx<Self>) {
        self.left = requests;
        self.request(ctx);
    }

    #[handler]
    pub fn answer(&mut self, _meaning: Option<u64>, ctx: &Ctx<Self>) {
        self.left -= 1;
        if self.left == 0 {
            DONE.add();
        } else {
            self.request(ctx);
        }
    }

    fn request(&mut self, ctx: &Ctx<Self>) {
        self.lot = lot(self.lot);
        let word = (self.lot >> 33) % WORDS;
        let me = ctx.this();
        if (self.lot >> 20).is_multiple_of(10) {
            self.dictionary.write(word, self.lot, me).tell().unwrap();
        } else {
            self.dictionary.read(word, me).tell().unwrap();
        }
    }
}

/// 20 actors use one dictionary: counts the requests.
fn dictionary(bench: &Bench) -> Results {
    const WRITERS: u64 = 20;
    let dictionary = bench.spawn(Dictionary {
        words: (0..WORDS).map(|word| (word, word)).collect(),
        asked: 0,
    });
    let writers: Vec<_> = (0..WRITERS)
        .map(|lot| {
            bench.spawn(Writer {
                dictionary: dictionary.clone(),
                left: 0,
                lot,
            })
        })
        .collect();
    let per_second = fill(bench.time, WRITERS, |requests| {
        let goal = DONE.now() + WRITERS;
        let writers = writers.clone();
        let start = now();
        bench.task(async move {
            for writer in &writers {
                writer.work(requests / WRITERS).tell().unwrap();
            }
        });
        DONE.wait(goal);
        let took = start.elapsed();
        let dictionary = dictionary.clone();
        let asked = bench.finish(async move { dictionary.asked().await });
        assert_eq!(asked, Ok(requests));
        took
    });
    rate("savina: concurrent dictionary", per_second)
}
