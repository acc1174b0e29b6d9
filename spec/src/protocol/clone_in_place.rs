//! In-place cloning of an actor's state, which reuses the lists' heap allocations and copies lists of plain values in
//! bulk. A derived `Clone` does neither, and copying states is much of a search's work.

use smallvec::SmallVec;

/// Implements `Clone` for a struct. Every field must be listed: plain values, lists of plain values and, optionally,
/// lists of items with their own `Clone`, other such fields, and options that are nearly always `None`.
#[macro_export]
macro_rules! clone_in_place {
    ($name:ident {
        values: [$($value:ident),* $(,)?],
        lists: [$($list:ident),* $(,)?],
        $(lists_of_others: [$($item:ident),* $(,)?],)?
        $(others: [$($other:ident),* $(,)?],)?
        $(options: [$($option:ident),* $(,)?],)?
    }) => {
        impl Clone for $name {
            fn clone(&self) -> Self {
                Self {
                    $($value: self.$value,)*
                    $($list: $crate::types::List::from(&self.$list[..]),)*
                    $($($item: self.$item.clone(),)*)?
                    $($($other: self.$other.clone(),)*)?
                    $($($option: self.$option.clone(),)*)?
                }
            }

            fn clone_from(&mut self, source: &Self) {
                $(self.$value = source.$value;)*
                $($crate::write_over(&mut self.$list, &source.$list);)*
                $($($crate::write_over(&mut self.$item, &source.$item);)*)?
                $($(self.$other.clone_from(&source.$other);)*)?
                $($(if self.$option.is_some() || source.$option.is_some() {
                    self.$option.clone_from(&source.$option);
                })*)?
            }
        }
    };
}

/// Copies a list over another, element by element: lists are short, and their length rarely changes.
#[inline]
pub fn write_over<T: Clone, const N: usize>(list: &mut SmallVec<T, N>, source: &[T]) {
    let older = list.as_mut_slice();
    if older.len() == source.len() {
        for (value, source) in older.iter_mut().zip(source) {
            value.clone_from(source);
        }
        return;
    }
    list.truncate(source.len());
    let (kept, added) = source.split_at(list.len());
    for (value, source) in list.iter_mut().zip(kept) {
        value.clone_from(source);
    }
    for value in added {
        list.push(value.clone());
    }
}

#[cfg(test)]
mod tests {
    use smallvec::SmallVec;

    #[derive(Debug, PartialEq)]
    struct Sample {
        value: u8,
        list: SmallVec<u8, 2>,
        other: Vec<u8>,
    }

    clone_in_place!(Sample {
        values: [value],
        lists: [list],
        others: [other],
    });

    fn sample(value: u8, length: usize) -> Sample {
        Sample {
            value,
            list: (0..length).map(|item| value + item as u8).collect(),
            other: vec![value; length],
        }
    }

    #[test]
    fn clone_from_gives_an_equal_value_for_any_target() {
        for length in 0..5 {
            let source = sample(1, length);
            assert_eq!(source.clone(), source);
            for before in 0..5 {
                let mut copy = sample(9, before);
                copy.clone_from(&source);
                assert_eq!(copy, source);
            }
        }
    }
}
