//! Key stores and TLS configuration, shared by the broker, its peers and the tools.
