//! One `syncfs` in place of several fsyncs per partition.

use std::fmt::Debug;
use std::io;
use std::path::Path;

/// Makes many files durable at once. It must be obtained before they are written, so that it sees their writeback errors.
pub trait BulkSync: Debug {
    /// Whether [`Self::sync`] reaches this directory, which could be a mount point or a link to another file system.
    fn covers(&self, dir: &str) -> bool;

    /// Makes the files and entries of all covered directories durable.
    ///
    /// # Errors
    /// An I/O error, after which it is unknown what is durable.
    fn sync(&self) -> io::Result<()>;
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn open(_root: &Path, _dir: &str) -> Option<Box<dyn BulkSync + Send>> {
    None
}

/// Returns `None` unless `syncfs` is known to be as safe as fsync here.
#[cfg(target_os = "linux")]
pub(crate) fn open(root: &Path, dir: &str) -> Option<Box<dyn BulkSync + Send>> {
    Some(Box::new(linux::Syncfs::open(root, dir)?))
}

#[cfg(target_os = "linux")]
mod linux {
    use std::fs::{self, File};
    use std::io;
    use std::os::unix::fs::MetadataExt;
    use std::path::{Path, PathBuf};

    /// The magic numbers of ext4, XFS and Btrfs. FUSE and network file systems need not pass `syncfs` on.
    const FILE_SYSTEMS: [u32; 3] = [0xef53, 0x5846_5342, 0x9123_683e];

    #[derive(Debug)]
    pub(super) struct Syncfs {
        root: PathBuf,
        dir: File,
        device: u64,
    }

    impl Syncfs {
        pub(super) fn open(root: &Path, dir: &str) -> Option<Self> {
            let release = fs::read_to_string("/proc/sys/kernel/osrelease").ok()?;
            let dir = File::open(root.join(dir)).ok()?;
            let kind = rustix::fs::fstatfs(&dir).ok()?.f_type as u32;
            let (root, device) = (root.to_owned(), dir.metadata().ok()?.dev());
            (reports_errors(&release) && FILE_SYSTEMS.contains(&kind)).then_some(Self {
                root,
                dir,
                device,
            })
        }
    }

    impl super::BulkSync for Syncfs {
        fn covers(&self, dir: &str) -> bool {
            fs::metadata(self.root.join(dir)).is_ok_and(|it| it.dev() == self.device)
        }

        fn sync(&self) -> io::Result<()> {
            Ok(rustix::fs::syncfs(&self.dir)?)
        }
    }

    /// `syncfs` reports writeback errors since Linux 5.8, and errors of the file system's own sync since 5.17.
    fn reports_errors(release: &str) -> bool {
        let mut numbers = release.split('.').map_while(|it| it.parse::<u32>().ok());
        numbers.next().zip(numbers.next()) >= Some((5, 17))
    }

    #[test]
    fn old_and_unknown_kernels_are_not_trusted() {
        let releases = ["", "4.18.0-553.el8", "5.9.1", "5.17.0", "6.1.0-13-amd64\n"];
        assert_eq!(
            releases.map(reports_errors),
            [false, false, false, true, true]
        );
    }
}
