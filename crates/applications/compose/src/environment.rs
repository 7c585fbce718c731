//! Builds the environment of a service from `env_file` and `environment`.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

use crate::dotenv::EnvFile;
use crate::field::Field;
use crate::paths;
use seedstorm_yaml::tree::{Kind, Style, Variables};

/// Returns the variables of a service, and the names of those without a value. A missing file is only a warning if the
/// service is inactive.
pub(crate) fn read(service: &Field, directory: &Path, is_active: bool) -> (Variables, Vec<String>) {
    let own = declared(service);
    let mut variables = Variables::new();
    for item in service.items_of("env_file") {
        if item.is_map() {
            item.check_keys(&["path", "required", "format"]);
        }
        let reference = if item.is_map() { item.require("path") } else { Some(item.clone()) };
        let Some(path) = reference.and_then(|field| field.path()) else { continue };
        let path = paths::on_host(directory, &path);
        let is_required = item.flag_of("required").unwrap_or(true);
        let is_raw = item.get("format").is_some_and(|format| format.choice(&["raw"]).is_some());
        match paths::read(&path, service.report) {
            Ok(text) => {
                let project = &item.node.origin.variables;
                let of_service = |name: &str| Some(service.report.secrets.reveal(own.get(name)?.as_ref()?));
                let outer = &|name: &str| project.get(name).cloned().or_else(|| of_service(name));
                let file = &path.display().to_string();
                EnvFile { file, outer, is_raw, report: service.report }.parse(&text, &mut variables);
            }
            Err(error) if error.kind() == ErrorKind::NotFound && !is_required => {}
            Err(error) if is_active => item.fail(&paths::unreadable(&path, &error)),
            Err(error) => service.report.warn(item.error(&paths::unreadable(&path, &error))),
        }
    }
    for (name, value) in &mut variables {
        *value = service.report.secrets.conceal_of_service(name, value);
    }
    let mut unset = Vec::new();
    for (name, value) in own {
        if let Some(value) = value {
            variables.insert(name.to_owned(), value);
        } else {
            variables.remove(name);
            unset.push(name.to_owned());
        }
    }
    (variables, unset)
}

/// Reads `environment`. A variable without a value takes that of the project's variable, if there is one.
fn declared<'a>(service: &Field<'a>) -> BTreeMap<&'a str, Option<String>> {
    let mut variables = BTreeMap::new();
    let Some(environment) = service.get("environment") else { return variables };
    // A valid list has already been converted to a mapping.
    if environment.is_list() {
        let is_valid = |item: &Field| item.node.text().is_some_and(|text| text.find('=').unwrap_or(text.len()) <= 1024);
        for item in environment.items().iter().filter(|item| !is_valid(item)) {
            item.expected("NAME=value (in quotes if it contains \": \")");
        }
        return variables;
    }
    for (name, field) in environment.entries() {
        let value = match &field.node.kind {
            _ if field.node.is_null() => field.node.origin.variables.get(name).and_then(|value| {
                field.report.expansion.charge(value.len()).map_err(|message| field.fail(&message)).ok()?;
                Some(field.report.secrets.conceal(name, value))
            }),
            Kind::Scalar(text, Style::Plain) => Some(reformat(text).unwrap_or_else(|| text.clone())),
            _ => field.text().map(str::to_owned),
        };
        variables.insert(name, value);
    }
    variables
}

/// Compose parses unquoted booleans and numbers and prints them again, so `1.10` becomes `1.1` and `010` becomes `8`.
fn reformat(text: &str) -> Option<String> {
    if matches!(text, "True" | "TRUE" | "False" | "FALSE") {
        return Some(text.to_lowercase());
    }
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    if !unsigned.starts_with(|c: char| c.is_ascii_digit() || c == '.') {
        return None;
    }
    let sign = if text.starts_with('-') { "-" } else { "" };
    let unsigned = unsigned.replace('_', "").to_ascii_lowercase();
    let prefixes = [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)];
    let (digits, radix) = prefixes.iter().find_map(|&(prefix, radix)| Some((unsigned.strip_prefix(prefix)?, radix)))?;
    if let (Ok(number), false) = (u64::from_str_radix(digits, radix), digits.starts_with('+')) {
        return Some(format!("{sign}{number}"));
    }
    let number = unsigned.parse::<f64>().ok().filter(|number| number.is_finite())?;
    let scientific = format!("{number:e}");
    let (mantissa, exponent) = scientific.split_once('e')?;
    Some(match exponent.parse::<i32>().ok()? {
        -4..6 => format!("{sign}{number}"),
        exponent => format!("{sign}{mantissa}e{exponent:+03}"),
    })
}
