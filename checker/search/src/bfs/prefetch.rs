//! Memory prefetching.

use prefetch_index::prefetch_index;

/// The cache line size.
const LINE: usize = 64;
/// A base for computing addresses, which may lie outside the slice.
static ORIGIN: &[u8] = &[0];

/// Prefetches a state, excluding its heap data.
#[inline]
pub(super) fn expect<S: ?Sized>(state: &S) {
    let first = std::ptr::from_ref(state)
        .addr()
        .wrapping_sub(ORIGIN.as_ptr().addr());
    for offset in (0..size_of_val(state)).step_by(LINE) {
        prefetch_index(ORIGIN, first.wrapping_add(offset));
    }
}
