//! The names of environment variables, as Kafka's container images translate them.

/// Words that mark a `KAFKA_*` variable as meant for the JVM or a start script, or as a Kubernetes service link.
const NOT_SETTINGS: [&str; 5] = ["HOME", "JMX", "LOG4J", "OPTS", "PORT"];

/// `_` stands for a dot, `__` for an underscore and `___` for a hyphen.
pub(super) fn key(name: &str) -> String {
    let dotted = name.to_ascii_lowercase().replace('_', ".");
    dotted.replace("...", "-").replace("..", "_")
}

/// The setting that a `KAFKA_*` variable stands for, if any.
pub(super) fn kafka_key(variable: &str) -> Option<String> {
    let name = variable.strip_prefix("KAFKA_")?;
    let is_other = name.split('_').any(|word| NOT_SETTINGS.contains(&word))
        || name.ends_with("SERVICE_HOST")
        || matches!(name, "BOOTSTRAP_SERVERS" | "CLUSTER_ID" | "VERSION");
    // A listener can have any name.
    (!is_other || name.starts_with("LISTENER_NAME_")).then(|| key(name))
}

pub(super) fn is_cluster_id(variable: &str) -> bool {
    matches!(variable, "CLUSTER_ID" | "KAFKA_CLUSTER_ID")
}
