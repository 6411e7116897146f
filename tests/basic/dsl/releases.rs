//! The encodings of every release stay readable, because stores hold values in them.
//!
//! `releases/<version>.txt` has one line per value, with its encoding and bytes. Never edit a
//! release's lines: stored data has that format.
//!
//! `BLESS=1` adds missing lines for the current version.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt::{Debug, Write};
use std::path::{Path, PathBuf};
use std::{env, fs};

use akt::wire::{Encoding, Wire};
use akt_tests::encoding::written;

use super::evolution::{first, second};
use super::messages::{Everything, everything};

const FORMS: [(&str, Encoding); 2] = [("archived", Encoding::Archived), ("named", Encoding::Named)];

/// A value with recorded bytes, and a check of the decoded result.
struct Sample {
    name: &'static str,
    write: fn(Encoding) -> Vec<u8>,
    read: fn(Encoding, &[u8]),
}

const SAMPLES: [Sample; 4] = [
    Sample {
        name: "everything",
        write: |form| written(&single(), form),
        read: |form, bytes| is_read(form, bytes, &single()),
    },
    Sample {
        name: "shop.Order, version 1",
        write: |form| written(&old_order(), form),
        read: |form, bytes| {
            is_read(form, bytes, &old_order());
            if form == Encoding::Named {
                is_read(form, bytes, &new_order());
            }
        },
    },
    Sample {
        name: "shop.Order, version 2",
        write: |form| written(&new_order(), form),
        read: |form, bytes| is_read(form, bytes, &new_order()),
    },
    Sample {
        name: "an answer",
        write: |form| written(&Err::<u64, _>(String::from("no")), form),
        read: |form, bytes| is_read(form, bytes, &Err::<u64, _>(String::from("no"))),
    },
];

/// Uses one entry per map, because iteration order varies between runs.
fn single() -> Everything {
    everything(HashMap::from([("a".to_owned(), HashSet::from([7]))]))
}

fn old_order() -> first::Order {
    first::Order {
        item: "tea".to_owned(),
        price: 3,
        kind: first::Kind::Food { cold: true },
    }
}

fn new_order() -> second::Order {
    second::Order {
        title: "tea".to_owned(),
        price: 300,
        kind: second::Kind::Food {
            cold: true,
            frozen: false,
        },
        count: 1,
        note: None,
    }
}

fn is_read<T: Wire + PartialEq + Debug>(form: Encoding, bytes: &[u8], value: &T) {
    let read = match form {
        Encoding::Archived => T::decode(bytes),
        Encoding::Named => T::decode_named(bytes, None),
    };
    assert_eq!(read.as_ref(), Ok(value));
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("basic/dsl/releases")
}

/// Reads a release's bytes by name and encoding.
fn release(file: &Path) -> BTreeMap<(String, String), Vec<u8>> {
    let text = fs::read_to_string(file).unwrap_or_default();
    let line = |line: &str| {
        let mut parts = line.split(": ");
        let [name, form, bytes] = [(); 3].map(|()| parts.next().unwrap());
        (
            (name.to_owned(), form.to_owned()),
            hex::decode(bytes).unwrap(),
        )
    };
    text.lines().map(line).collect()
}

fn is_written_as_before(file: &Path) -> String {
    let known = release(file);
    let mut missing = String::new();
    for sample in &SAMPLES {
        // This sample's time has 17 nanoseconds, but a `SystemTime` counts in steps of 100 on
        // Windows. The other test still decodes it there.
        if cfg!(windows) && sample.name == "everything" {
            continue;
        }
        for (form_name, form) in FORMS {
            let bytes = (sample.write)(form);
            match known.get(&(sample.name.to_owned(), form_name.to_owned())) {
                Some(known) => assert_eq!(
                    &bytes, known,
                    "{}, {form_name}: the stored form has changed",
                    sample.name
                ),
                None => {
                    let bytes = hex::encode(bytes);
                    let _ = writeln!(missing, "{}: {form_name}: {bytes}", sample.name);
                }
            }
        }
    }
    missing
}

#[test]
fn encoding_matches_golden_files() {
    let file = folder().join(concat!(env!("CARGO_PKG_VERSION"), ".txt"));
    let missing = is_written_as_before(&file);
    if env::var_os("BLESS").is_some() {
        let before = fs::read_to_string(&file).unwrap_or_default();
        fs::create_dir_all(folder()).unwrap();
        fs::write(&file, before + &missing).unwrap();
    } else {
        assert_eq!(
            missing, "",
            "run with BLESS=1 to keep the bytes of new values"
        );
    }
}

#[test]
fn values_from_every_release_are_decoded() {
    let files: Vec<PathBuf> = fs::read_dir(folder())
        .unwrap()
        .map(|file| file.unwrap().path())
        .collect();
    assert!(!files.is_empty());
    for file in files {
        for ((name, form), bytes) in release(&file) {
            let sample = SAMPLES.iter().find(|sample| sample.name == name);
            let form = FORMS.iter().find(|(known, _)| *known == form).unwrap().1;
            (sample.expect("a sample stays for ever").read)(form, &bytes);
        }
    }
}
