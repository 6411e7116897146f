//! Pairs of inputs with the same XXH3 hash, such as a client could choose for its IDs.

use xxhash_rust::xxh3::{xxh3_64, xxh3_128_with_seed};

/// The first words of XXH3's default secret.
const SECRET: [u64; 5] = [
    0xBE4B_A423_396C_FEB8,
    0x1CAD_21F7_2C81_017C,
    0xDB97_9083_E96D_D4DE,
    0x1F67_B3B7_A4A4_4072,
    0x78E5_C0CC_4EE6_79CB,
];

/// Returns two inputs whose 128-bit hashes with `seed` are equal.
pub fn with_seed(seed: u64) -> [[u8; 32]; 2] {
    // The hash takes the sum of the first two words, and their product after it has masked each.
    // The second input swaps the factors, and has the same sum.
    let masks = SECRET[0].wrapping_add(seed) ^ SECRET[1].wrapping_sub(seed);
    let inputs = [0, !masks].map(|word: u64| {
        let mut input = [0; 32];
        input[..8].copy_from_slice(&word.to_le_bytes());
        input[8..16].copy_from_slice(&(!word).to_le_bytes());
        input
    });
    let hashes = inputs.map(|input| xxh3_128_with_seed(&input, seed));
    assert!(inputs[0] != inputs[1] && hashes[0] == hashes[1]);
    inputs
}

/// Returns two inputs whose 64-bit hashes are equal if both follow the same `prefix` bytes.
pub fn after_prefix(prefix: usize) -> [Vec<u8>; 2] {
    [1, 2].map(|byte| {
        // The third word cancels its mask, so the fourth is multiplied by zero.
        let mut input = [0; 64];
        input[16..24].copy_from_slice(&SECRET[4].to_le_bytes());
        let hash = xxh3_64(&input);
        input[24] = byte;
        assert_eq!(xxh3_64(&input), hash);
        input[prefix..].to_vec()
    })
}
