//! Pending asks to one peer.
//!
//! A correlation ID combines a slot index with the slot's generation, so a late reply never matches
//! a newer ask.

use std::time::Instant;

/// One ask.
#[derive(Debug)]
pub(crate) struct Ask<R> {
    pub(crate) reply: R,
    pub(crate) deadline: Instant,
    /// The request's lane and sequence number, which determine whether it was sent.
    pub(crate) lane: usize,
    pub(crate) sequence: u64,
}

#[derive(Debug)]
struct Slot<R> {
    generation: u32,
    ask: Option<Ask<R>>,
}

/// The asks of one association.
#[derive(Debug)]
pub(crate) struct Pending<R> {
    slots: Vec<Slot<R>>,
    free: Vec<u32>,
    /// The initial generation for new slots.
    generation: u32,
}

impl<R> Default for Pending<R> {
    fn default() -> Self {
        Self {
            slots: Vec::new(),
            free: Vec::new(),
            generation: 0,
        }
    }
}

impl<R> Pending<R> {
    pub(crate) fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Inserts an ask and returns its correlation ID, which is never 0.
    pub(crate) fn insert(&mut self, ask: Ask<R>) -> u64 {
        let index = self.free.pop().unwrap_or_else(|| {
            self.slots.push(Slot {
                generation: self.generation,
                ask: None,
            });
            u32::try_from(self.slots.len() - 1).unwrap_or(u32::MAX)
        });
        match self.slots.get_mut(index as usize) {
            Some(slot) => {
                slot.ask = Some(ask);
                correlation(index, slot.generation)
            }
            None => 0,
        }
    }

    /// Removes the ask with this correlation ID, if present.
    pub(crate) fn remove(&mut self, correlation: u64) -> Option<Ask<R>> {
        let index = u32::try_from(correlation & u64::from(u32::MAX))
            .ok()?
            .checked_sub(1)?;
        let generation = u32::try_from(correlation >> 32).ok()?;
        let slot = self.slots.get_mut(index as usize)?;
        if slot.generation != generation {
            return None;
        }
        let ask = slot.ask.take()?;
        slot.generation = slot.generation.wrapping_add(1);
        self.free.push(index);
        Some(ask)
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (u64, &mut R)> {
        (0..).zip(&mut self.slots).filter_map(|(index, slot)| {
            Some((
                correlation(index, slot.generation),
                &mut slot.ask.as_mut()?.reply,
            ))
        })
    }

    /// Takes every ask for which `gone` holds.
    pub(crate) fn take_if(&mut self, mut gone: impl FnMut(&Ask<R>) -> bool) -> Vec<Ask<R>> {
        let mut taken = Vec::new();
        for (index, slot) in self.slots.iter_mut().enumerate() {
            if slot.ask.as_ref().is_some_and(&mut gone)
                && let Some(ask) = slot.ask.take()
            {
                slot.generation = slot.generation.wrapping_add(1);
                self.free.push(u32::try_from(index).unwrap_or(u32::MAX));
                taken.push(ask);
            }
        }
        if self.is_empty() && self.slots.len() > SHRINK_SLOTS {
            self.forget_places();
        }
        taken
    }

    /// Releases memory after a burst. New generations start above all previous ones, so no ID is
    /// reused.
    fn forget_places(&mut self) {
        let highest = self
            .slots
            .iter()
            .map(|slot| slot.generation)
            .max()
            .unwrap_or_default();
        self.generation = highest.wrapping_add(1);
        self.slots.truncate(SHRINK_SLOTS);
        self.slots.shrink_to_fit();
        for slot in &mut self.slots {
            slot.generation = self.generation;
        }
        self.free = (0..u32::try_from(self.slots.len()).unwrap_or_default())
            .rev()
            .collect();
    }
}

/// The number of slots retained when the table is empty.
const SHRINK_SLOTS: usize = 1024;

fn correlation(index: u32, generation: u32) -> u64 {
    (u64::from(generation) << 32) | (u64::from(index) + 1)
}
