//! Replication of the broker's journal with openraft.
