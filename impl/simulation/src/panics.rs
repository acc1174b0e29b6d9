//! Converts panics in the simulated code to error messages.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind, set_hook, take_hook};
use std::sync::Once;

thread_local! {
    static IS_CAUGHT: Cell<bool> = const { Cell::new(false) };
    static SAID: RefCell<String> = const { RefCell::new(String::new()) };
}

/// Calls `run`. If it panics, returns the location and message without printing them.
pub(crate) fn caught<T>(run: impl FnOnce() -> T) -> Result<T, String> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let others = take_hook();
        set_hook(Box::new(move |panic| {
            if IS_CAUGHT.get() {
                SAID.replace(panic.to_string());
            } else {
                others(panic);
            }
        }));
    });
    IS_CAUGHT.set(true);
    // The closure's state is dropped with it.
    let done = catch_unwind(AssertUnwindSafe(run));
    IS_CAUGHT.set(false);
    done.map_err(|_| SAID.take())
}

#[cfg(test)]
mod tests {
    use super::caught;

    #[test]
    fn a_caught_panic_has_its_location_and_message() {
        assert_eq!(caught(|| 1), Ok(1));
        let message = caught(|| panic!("no")).expect_err("it panics");
        assert!(
            message.contains("panics.rs") && message.contains("no"),
            "{message}"
        );
    }
}
