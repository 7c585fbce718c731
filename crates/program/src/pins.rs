//! Gets all images of a scenario, and records their digests in it, so that its reproducers name them exactly.

use std::collections::BTreeMap;

use seedstorm_base::json::to_value;
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_machine::image::ImageHealthcheck;
use serde_json::{Map, Value};

use crate::cluster::settings_of_nodes;
use crate::image::without_credentials;
use crate::service::Healthcheck;
use crate::settings::Settings;

/// The images that upgrades change to.
fn of_faults<'a>(faults: &'a Value, names: &mut Vec<&'a str>) {
    names.extend(faults["params"]["image"].as_str());
    let inner =
        faults.as_array().into_iter().flatten().chain(faults.as_object().into_iter().flat_map(|it| it.values()));
    inner.for_each(|value| of_faults(value, names));
}

fn healthcheck(check: &ImageHealthcheck) -> Healthcheck {
    let or_default = |span: Span| if span == Span::ZERO { Span::secs(30) } else { span };
    let (interval, retries) = (or_default(check.interval), if check.retries == 0 { 3 } else { check.retries });
    let within = Span(check.start_period.0.saturating_add(interval.0.saturating_mul(retries.saturating_add(1))));
    let command = shlex::try_join(check.command.iter().map(String::as_str)).unwrap_or_default();
    Healthcheck {
        command,
        interval,
        timeout: or_default(check.timeout),
        within: within.max(Healthcheck::default().within),
    }
}

/// A reproducer does not build, so it needs no secrets for that. A later build takes them from the environment.
fn remove_secrets(settings: &mut Map<String, Value>) {
    const SECRETS: [&str; 6] = ["TOKEN", "SECRET", "PASS", "KEY", "AUTH", "CREDENTIAL"];
    let clean = |text: &mut Value| *text = text.as_str().map_or(text.clone(), |it| without_credentials(it).into());
    settings
        .get_mut("image_sources")
        .and_then(Value::as_object_mut)
        .into_iter()
        .flat_map(Map::values_mut)
        .for_each(clean);
    let Some(build) = settings.get_mut("build") else { return };
    build.get_mut("context").into_iter().for_each(clean);
    for (name, value) in build.get_mut("args").and_then(Value::as_object_mut).into_iter().flatten() {
        let is_secret = SECRETS.iter().any(|part| name.to_uppercase().contains(part));
        if is_secret || value.as_str().is_some_and(|text| without_credentials(text) != text) {
            *value = Value::Null;
        }
    }
}

/// Also gives each group the health check of its image, unless it has its own. Returns whether there are any images.
pub(crate) fn pin_images(scenario: &mut Scenario) -> Result<bool, Vec<ScenarioError>> {
    let (layout, all) = settings_of_nodes(scenario).map_err(|error| vec![error])?;
    let (mut pins, mut errors) = (BTreeMap::new(), Vec::new());
    let mut get = |settings: &Settings, path: String| {
        let found =
            settings.image().map_err(|it| errors.push(ScenarioError::new(format!("{path}.{}", it.field), it.message)));
        let (image, pin) = found.ok().flatten()?;
        pins.extend(settings.image.clone().map(|name| (name, pin)));
        Some(image)
    };
    for (node, settings) in layout.nodes().zip(&all) {
        let group = &layout.groups()[layout.group_of(node)].name;
        if layout.group_of(node) == 0 && settings.has_clients(&layout) {
            continue;
        }
        let has = |field: &str| scenario.params_of.get(group).is_some_and(|own| own.contains_key(field));
        let image = get(settings, if has("image") { format!("params_of.{group}") } else { "params".to_owned() });
        let is_stated = has("healthcheck") || scenario.params.contains_key("healthcheck");
        if let Some(check) = image.as_ref().and_then(|image| image.config.healthcheck.as_ref()).filter(|_| !is_stated) {
            scenario
                .params_of
                .entry(group.clone())
                .or_default()
                .insert("healthcheck".to_owned(), to_value(&healthcheck(check)));
        }
    }
    let (faults, mut later) = (to_value(&scenario.faults), Vec::new());
    of_faults(&faults, &mut later);
    for (name, settings) in later.into_iter().zip(std::iter::repeat(&all[0])) {
        get(
            &Settings { image: Some(name.to_owned()), build: None, ..settings.clone() },
            "faults.upgrade.params".to_owned(),
        );
    }
    errors.dedup();
    scenario.params_of.values_mut().chain([&mut scenario.params]).for_each(remove_secrets);
    scenario.params.extend((!pins.is_empty()).then(|| ("image_digests".to_owned(), to_value(&pins))));
    if errors.is_empty() { Ok(!pins.is_empty()) } else { Err(errors) }
}
