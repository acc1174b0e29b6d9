//! The CSV report.

use crate::suite::result::Report;

/// A header, then one line for each case and for each broken guarantee, which is given by its name and reason.
pub(super) fn render<'a>(
    report: &Report,
    broken: impl Iterator<Item = (&'a str, &'a str)>,
) -> String {
    let mut writer = csv::Writer::from_writer(Vec::new());
    let mut write = |fields: [&str; 8]| {
        let line = fields.map(|field| field.replace('\n', " "));
        writer.write_record(line).expect("memory is writable");
    };
    write([
        "id",
        "name",
        "level",
        "requirement",
        "verdict",
        "seconds",
        "steps",
        "reason",
    ]);
    for case in &report.cases {
        write([
            &case.id.to_string(),
            &case.name.to_string(),
            &case.level.to_string(),
            &case.requirement.to_string(),
            case.verdict.name(),
            &format!("{:.3}", case.seconds),
            &case.steps.to_string(),
            &case.reason,
        ]);
    }
    for (name, reason) in broken {
        write(["guarantee", name, "", "MUST", "fail", "0", "0", reason]);
    }
    let bytes = writer.into_inner().expect("memory is writable");
    String::from_utf8(bytes).expect("every field is text")
}
