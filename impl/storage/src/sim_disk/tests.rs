//! What the simulated disk keeps and loses.

use super::SimDisk;
use crate::disk::{Disk, DiskFile};

fn read(file: &dyn DiskFile) -> Vec<u8> {
    let mut bytes = vec![0; file.len().unwrap() as usize];
    file.read_at(&mut bytes, 0).unwrap();
    bytes
}

#[test]
fn fsynced_data_survives_power_loss_and_the_rest_tears_at_sector_boundaries() {
    let mut ends = [0; 3];
    for seed in 0..200 {
        let disk = SimDisk::new(seed);
        let file = disk.create("f").unwrap();
        file.write_at(&[1; 1024], 0).unwrap();
        file.sync().unwrap();
        disk.sync_dir("").unwrap();
        file.write_at(&[2; 1024], 0).unwrap();
        disk.lose_power();
        let bytes = read(disk.open("f").unwrap().as_ref());
        let (front, back) = bytes.split_at(512);
        for sector in [front, back] {
            assert!(sector.iter().all(|byte| *byte == sector[0]), "seed {seed}");
        }
        ends[usize::from(front[0] + back[0] - 2)] += 1;
        assert!(
            file.sync().is_err(),
            "a handle from before the power loss is invalid"
        );
    }
    assert!(ends.iter().all(|count| *count > 10), "{ends:?}");
}

#[test]
fn directory_entries_need_a_directory_fsync() {
    let mut lost = 0;
    for seed in 0..50 {
        let disk = SimDisk::new(seed);
        disk.create("a").unwrap().sync().unwrap();
        disk.sync_dir("").unwrap();
        disk.create("b").unwrap().sync().unwrap();
        disk.rename("b", "c").unwrap();
        disk.lose_power();
        assert!(disk.open("a").is_ok());
        assert!(!(disk.open("b").is_ok() && disk.open("c").is_ok()));
        lost += usize::from(disk.open("c").is_err());
    }
    assert!((5..45).contains(&lost), "{lost}");
}

#[test]
fn a_later_fsync_does_not_repair_a_failed_one() {
    let lost = (0..20).filter(|seed| {
        let disk = SimDisk::new(*seed);
        let file = disk.create("f").unwrap();
        disk.sync_dir("").unwrap();
        file.write_at(&[1; 512], 0).unwrap();
        disk.fail_at(disk.operations() + 1);
        assert!(file.sync().is_err());
        file.sync().unwrap();
        assert_eq!(read(file.as_ref()), [1; 512]);
        disk.lose_power();
        read(disk.open("f").unwrap().as_ref()) != [1; 512]
    });
    assert!(lost.count() > 2);
}

#[test]
fn power_can_fail_during_an_operation() {
    let disk = SimDisk::new(1);
    disk.cut_power_at(2);
    let file = disk.create("f").unwrap();
    assert!(file.write_at(&[1; 512], 0).is_err());
    assert!(disk.open("f").is_err());
    disk.lose_power();
    assert!(disk.create("g").is_ok());
}

#[test]
fn a_full_disk_rejects_file_growth() {
    let disk = SimDisk::new(1);
    disk.set_capacity(1000);
    let file = disk.create("f").unwrap();
    file.write_at(&[1; 900], 0).unwrap();
    let error = file.write_at(&[1; 200], 900).unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::StorageFull);
    file.write_at(&[2; 200], 700).unwrap();
    assert_eq!(disk.available().unwrap(), 100);
}

#[test]
fn a_process_crash_during_an_operation_loses_nothing() {
    let disk = SimDisk::new(1);
    disk.cut_power_at(2);
    let file = disk.create("f").unwrap();
    assert!(file.write_at(&[1; 512], 0).is_err());
    disk.kill_instead();
    assert!(file.sync().is_err(), "the file of a process that has ended");
    assert_eq!(read(disk.open("f").unwrap().as_ref()), [1; 512]);
}
