//! The names of environment variables, as Kafka's container images translate them.

/// Words that mark a `KAFKA_*` variable as meant for the JVM or a start script.
const NOT_SETTINGS: [&str; 4] = ["HOME", "JMX", "LOG4J", "OPTS"];

/// Whether Kubernetes sets this variable for a Service whose name begins like the prefix of the settings.
pub(super) fn is_service_link(name: &str) -> bool {
    // A listener can have any name.
    !name.starts_with("LISTENER_NAME_")
        && (name.ends_with("SERVICE_HOST") || name.split('_').any(|word| word == "PORT"))
}

/// `_` stands for a dot, `__` for an underscore and `___` for a hyphen.
pub(super) fn key(name: &str) -> String {
    let dotted = name.to_ascii_lowercase().replace('_', ".");
    dotted.replace("...", "-").replace("..", "_")
}

/// The setting that a `KAFKA_*` variable stands for, if any.
pub(super) fn kafka_key(variable: &str) -> Option<String> {
    let name = variable.strip_prefix("KAFKA_")?;
    let is_other = name.split('_').any(|word| NOT_SETTINGS.contains(&word))
        || is_service_link(name)
        || matches!(name, "BOOTSTRAP_SERVERS" | "CLUSTER_ID" | "VERSION");
    // A listener can have any name.
    (!is_other || name.starts_with("LISTENER_NAME_")).then(|| key(name))
}

pub(super) fn is_cluster_id(variable: &str) -> bool {
    matches!(variable, "CLUSTER_ID" | "KAFKA_CLUSTER_ID")
}
