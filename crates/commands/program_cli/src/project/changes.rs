//! What has changed on this machine, or in seedstorm, since a reproducer of unmodified binaries was written.

use seedstorm_application::secrets::{Secrets, declared_in};
use seedstorm_campaign::revision::revision;
use seedstorm_campaign::runner::Runner;
use seedstorm_cli::report::run::replay_diff::Changes;
use seedstorm_kernel::scenario::{Environment, Reproducer, Scenario};

/// How many changes of files are named.
const MOST_NAMED: usize = 10;
/// Installing any library changes it. That matters only if a library that the run uses has changed too.
const LOADER_CACHE: &str = "/etc/ld.so.cache";

fn at_most(mut changes: Vec<String>) -> Vec<String> {
    if changes.len() > MOST_NAMED + 1 {
        let more = changes.split_off(MOST_NAMED).len();
        changes.push(format!("{more} more files differ"));
    }
    changes
}

/// Names the secrets that have other values than when the scenario was stored.
pub(crate) fn changed_secrets(scenario: &Scenario) -> Vec<String> {
    let secrets = Secrets::of_scenario(scenario);
    let mut changes = Vec::new();
    for (name, secret) in declared_in(&scenario.params).unwrap_or_default() {
        if secrets.has_changed(&name) {
            changes.push(format!("the secret {} from {} differs", secret.variable.unwrap_or(name), secret.from));
        }
    }
    changes
}

/// None are found for a protocol whose runs do not depend on the machine, or for a file without a digest.
pub(crate) fn since(reproducer: &Reproducer, runner: &dyn Runner) -> Changes {
    let paths: Vec<String> = reproducer.environment.iter().flat_map(|it| it.files.keys().cloned()).collect();
    let Some(now) = runner.environment(&paths).filter(|_| reproducer.digest.is_some()) else {
        return Changes::default();
    };
    let Some(then) = &reproducer.environment else {
        let older = "the file was written by an older seedstorm, which ran programs differently";
        return Changes { likely: vec![older.to_owned()], unlikely: Vec::new() };
    };
    let mut changes = of_files(then, &now);
    changes.likely.splice(..0, changed_secrets(&reproducer.scenario));
    let secrets = Secrets::of_scenario(&reproducer.scenario);
    for (name, secret) in declared_in(&reproducer.scenario.params).unwrap_or_default() {
        // A replay needs no secret of a build, but a program may print one that its image contains.
        if secret.checksum.is_some() && secrets.value(&name).is_none() {
            changes.unlikely.push(format!("the secret {name} from {} is missing, so it is not masked", secret.from));
        }
    }
    if then.engine != now.engine {
        changes.likely.insert(0, format!("seedstorm's engine changed from version {} to {}", then.engine, now.engine));
    }
    let revisions = reproducer.revision.clone().zip(revision()).unwrap_or_default();
    for (what, was, is) in [
        ("seedstorm's revision", &revisions.0, &revisions.1),
        ("the host's kernel", &then.kernel, &now.kernel),
        ("the host's processor", &then.processor, &now.processor),
    ] {
        changes.unlikely.extend((was != is).then(|| format!("{what} changed from {was} to {is}")));
    }
    changes
}

fn of_files(then: &Environment, now: &Environment) -> Changes {
    let changed = then.files.keys().filter(|path| now.files.get(*path) != then.files.get(*path));
    let (mut read, listed): (Vec<&String>, Vec<&String>) =
        changed.partition(|path| !path.ends_with('/') && *path != LOADER_CACHE);
    // An update of the C library changes a dozen files, of which users know this one.
    read.sort_by_key(|path| !path.ends_with("/libc.so.6"));
    let describe = |path: &String| {
        let shown = path.strip_prefix("/seedstorm/project/").map_or_else(|| path.clone(), |rest| format!("./{rest}"));
        match (now.files.contains_key(path), path.ends_with('/')) {
            (false, _) => format!("{shown} is missing"),
            (true, true) => format!("{shown} has different entries"),
            (true, false) => format!("{shown} differs"),
        }
    };
    let [likely, unlikely] = [read, listed].map(|paths| at_most(paths.into_iter().map(describe).collect()));
    Changes { likely, unlikely }
}
