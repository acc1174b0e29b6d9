//! What the start scripts of Apache's and Confluent's container images do, beyond renaming variables.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use fencepost_tls::JaasConfig;
use itertools::Itertools;

/// Where the images look for key stores and their password files.
pub(super) const SECRETS: &str = "/etc/kafka/secrets";
const JAAS_OPTION: &str = "-Djava.security.auth.login.config=";
const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";

/// The setting that a variable such as `KAFKA_SSL_KEYSTORE_FILENAME` stands for. Its value names a file in `secrets`.
pub(super) fn secret(
    variable: &str,
    file: &str,
    secrets: &Path,
) -> Option<Result<(&'static str, String), String>> {
    let path = secrets.join(file.trim().trim_start_matches('/'));
    let location = |key| Ok((key, path.display().to_string()));
    let password = |key| Ok((key, read(&path)?));
    Some(match variable {
        "KAFKA_SSL_KEYSTORE_FILENAME" => location("ssl.keystore.location"),
        "KAFKA_SSL_TRUSTSTORE_FILENAME" => location("ssl.truststore.location"),
        "KAFKA_SSL_KEY_CREDENTIALS" => password("ssl.key.password"),
        "KAFKA_SSL_KEYSTORE_CREDENTIALS" => password("ssl.keystore.password"),
        "KAFKA_SSL_TRUSTSTORE_CREDENTIALS" => password("ssl.truststore.password"),
        _ => return None,
    })
}

fn read(path: &Path) -> Result<String, String> {
    let failed = |cause: &dyn std::fmt::Display| format!("cannot read {}: {cause}", path.display());
    let bytes = fs::read(path).map_err(|it| failed(&it))?;
    fencepost_tls::properties::decode(&bytes).map_err(|it| failed(&it))
}

/// The default of `listeners`: the advertised names and ports, on all interfaces.
pub(super) fn listeners(advertised: &str) -> Option<String> {
    let listener = |entry: &str| {
        let (name, address) = entry.trim().split_once("://")?;
        Some(format!("{name}://0.0.0.0:{}", address.rsplit_once(':')?.1))
    };
    let listeners: Option<Vec<_>> = advertised.split(',').map(listener).collect();
    Some(listeners?.join(","))
}

/// The PLAIN users of a listener, from the JAAS file that `KAFKA_OPTS` names, as a value of `sasl.jaas.config`.
pub(super) fn plain_users(
    variables: &BTreeMap<String, String>,
    listener: &str,
) -> Result<Option<String>, String> {
    let options = variables.get("KAFKA_OPTS").map_or("", String::as_str);
    let Some(path) = options
        .split_whitespace()
        .rev()
        .find_map(|it| it.trim_matches(['"', '\'']).strip_prefix(JAAS_OPTION))
    else {
        return Ok(None);
    };
    let path = Path::new(path.trim_matches(['=', '"', '\'']));
    let sections = JaasConfig::parse_file(&read(path)?)
        .map_err(|cause| format!("{}: {cause}", path.display()))?;
    let section = sections
        .get(&format!("{}.KafkaServer", listener.to_lowercase()))
        .or(sections.get("KafkaServer"));
    let module = section
        .into_iter()
        .flatten()
        .find(|it| it.login_module == PLAIN_MODULE);
    let quote = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
    Ok(module.map(|it| {
        let options = it
            .options
            .iter()
            .map(|(key, value)| format!("{}={}", quote(key), quote(value.expose())));
        format!("{PLAIN_MODULE} required {};", options.format(" "))
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::Settings;

    fn apply(variables: &[(&str, &str)]) -> Settings {
        let mut settings = Settings::default();
        let variables = variables
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        assert_eq!(settings.take_kafka_environment(variables), []);
        settings
    }

    #[test]
    fn a_backslash_continues_a_line_of_a_variable() {
        let value = format!("{PLAIN_MODULE} required \\\n  user_a=\"b\\\r\n  c\";");
        let settings = apply(&[("KAFKA_LISTENER_NAME_A_PLAIN_SASL_JAAS_CONFIG", &value)]);
        let joined = format!("{PLAIN_MODULE} required user_a=\"bc\";");
        let key = "listener.name.a.plain.sasl.jaas.config";
        assert_eq!(settings.security.get(key), Some(&*joined));
    }

    #[test]
    fn listeners_default_to_the_advertised_names_and_ports() {
        let mut variables = vec![
            (
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
                "A:PLAINTEXT,B:PLAINTEXT",
            ),
            (
                "KAFKA_ADVERTISED_LISTENERS",
                "A://broker:29092, B://[::1]:9092",
            ),
        ];
        let addresses = |settings: Settings| {
            settings
                .client_listeners()
                .unwrap()
                .iter()
                .map(|it| it.address)
                .join(",")
        };
        assert_eq!(addresses(apply(&variables)), "0.0.0.0:29092,0.0.0.0:9092");
        variables.push(("KAFKA_LISTENERS", "A://127.0.0.1:1,B://127.0.0.1:2"));
        assert_eq!(addresses(apply(&variables)), "127.0.0.1:1,127.0.0.1:2");
    }

    #[test]
    fn key_store_variables_name_files_among_the_secrets() {
        let settings = apply(&[("KAFKA_SSL_KEYSTORE_FILENAME", "broker.jks")]);
        assert_eq!(
            settings.security.get("ssl.keystore.location"),
            Some("/etc/kafka/secrets/broker.jks")
        );
        let secrets = tempfile::tempdir().unwrap();
        fs::write(secrets.path().join("key"), "\u{feff}secret").unwrap();
        let password = |file| secret("KAFKA_SSL_KEY_CREDENTIALS", file, secrets.path()).unwrap();
        assert_eq!(
            password("key"),
            Ok(("ssl.key.password", "secret".to_owned()))
        );
        assert!(password("absent").unwrap_err().contains("absent"));
    }

    #[test]
    fn plain_users_come_from_the_jaas_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = format!(
            "// users\r\nKafkaServer{{ other.Module optional; {PLAIN_MODULE} required user_a=\"x\\\"}};\\\\\"; }};\r\n\
             b.KafkaServer {{ {PLAIN_MODULE} required user_b=y; }};"
        );
        fs::write(&file, text).unwrap();
        let settings = apply(&[
            (
                "KAFKA_OPTS",
                &format!("-Xmx1G {JAAS_OPTION}{}", file.path().display()),
            ),
            (
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
                "A:SASL_PLAINTEXT,B:SASL_PLAINTEXT",
            ),
            (
                "KAFKA_ADVERTISED_LISTENERS",
                "A://localhost:1,B://localhost:2",
            ),
            ("KAFKA_SASL_ENABLED_MECHANISMS", "PLAIN"),
        ]);
        for (listener, user, password) in [("a", "user_a", "x\"};\\"), ("b", "user_b", "y")] {
            let value = settings
                .security
                .get(&format!("listener.name.{listener}.plain.sasl.jaas.config"));
            let options = JaasConfig::parse(value.unwrap()).unwrap().options;
            assert_eq!(
                options
                    .iter()
                    .map(|(key, it)| (key.as_str(), it.expose()))
                    .collect_vec(),
                [(user, password)]
            );
        }
    }
}
