//! The chain of steps between versions, with steps that no release has taken.

use std::io;

use crate::format::Format;
use crate::migrations::{STEPS, Step, migrate, version_after};
use crate::{Disk, SimDisk};

fn text(disk: &dyn Disk) -> io::Result<Vec<u8>> {
    let file = disk.open("text")?;
    let mut bytes = vec![0; file.len()? as usize];
    file.read_at(&mut bytes, 0)?;
    Ok(bytes)
}

fn write(disk: &dyn Disk, text: &[u8]) -> io::Result<()> {
    let file = disk.create("text.tmp")?;
    file.write_at(text, 0)?;
    file.sync()?;
    disk.rename("text.tmp", "text")?;
    disk.sync_dir("")
}

/// Turns one text into another, unless it has already.
fn step(disk: &dyn Disk, from: &[u8], to: &[u8]) -> io::Result<()> {
    match text(disk)? {
        found if found == to => Ok(()),
        found if found == from => write(disk, to),
        found => panic!("{found:?} where {from:?} should be"),
    }
}

const TWO: [Step; 2] = [
    |disk| step(disk, b"one", b"two"),
    |disk| step(disk, b"two", b"three"),
];

#[test]
fn each_migration_step_applies_once_despite_power_loss_at_any_point() {
    for operation in 1.. {
        let disk = SimDisk::new(operation);
        let format = Format {
            version: 1,
            salt: 7,
        };
        format.write(&disk).unwrap();
        write(&disk, b"one").unwrap();
        disk.cut_power_at(disk.operations() + operation);
        let is_done = migrate(&disk, format, &TWO).is_ok();
        disk.lose_power();
        let left = Format::read_up_to(&disk, version_after(&TWO)).unwrap();
        let migrated = migrate(&disk, left, &TWO).unwrap();
        assert_eq!(
            migrated,
            Format {
                version: 3,
                salt: 7
            }
        );
        assert_eq!(Format::read_up_to(&disk, 3).unwrap(), migrated);
        assert_eq!(text(&disk).unwrap(), b"three");
        if is_done {
            assert!(operation > 15, "{operation}");
            return;
        }
    }
}

#[test]
fn a_new_directory_needs_no_step() {
    let (_, format) = crate::directory::claim(&SimDisk::new(1)).unwrap();
    assert_eq!(format.version, version_after(STEPS));
}
