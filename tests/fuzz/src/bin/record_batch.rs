//! A record batch with any codec.

#![no_main]

use bytes::Bytes;
use fencepost::batch::scan;
use fencepost_broker::protocol::compression::decompress;

libfuzzer_sys::fuzz_target!(|data: &[u8]| read(data));

fn read(data: &[u8]) {
    // Base offset, length, leader epoch, magic and checksum, which a fuzzer would not guess.
    let (length, checksum) = (data.len() as u32 + 9, crc32c::crc32c(data));
    let sealed = [
        &[0; 8][..],
        &length.to_be_bytes(),
        &[0, 0, 0, 0, 2],
        &checksum.to_be_bytes(),
        data,
    ]
    .concat();
    for bytes in [sealed.into(), Bytes::copy_from_slice(data)] {
        for batch in scan(bytes).batches {
            let _ = batch.control_record();
            if let Ok(opened) = batch.open(&decompress) {
                opened.iter().map_while(Result::ok).for_each(drop);
            }
        }
    }
}
