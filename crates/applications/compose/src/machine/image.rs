//! Translates the image of a service, and the keys that replace parts of its configuration.

use std::collections::BTreeSet;

use seedstorm_application::settings::PullPolicy;
use seedstorm_machine::dockerfile::Dockerfile;

use super::Machine;
use crate::build::{Build, dockerfile_text};
use crate::model::Project;

/// How many builds one image may need. A base counts once for each build that uses it.
const MOST_BUILDS: usize = 50;

/// The name of the image of a service.
fn image_of(project: &Project, service: &str) -> String {
    project.services[service].image.clone().unwrap_or_else(|| format!("{}-{service}", project.name).to_lowercase())
}

/// The name of an image without the parts that are implied.
fn short(image: &str) -> &str {
    image.trim_start_matches("docker.io/").trim_start_matches("library/").trim_end_matches(":latest")
}

/// The first service that builds an image of this name. Active services come first, then those without profiles.
fn builder_of<'a>(project: &'a Project, image: &str) -> Option<&'a str> {
    let mut services: Vec<_> = project.services.iter().collect();
    services.sort_by_key(|(_, service)| (!service.is_active, !service.profiles.is_empty()));
    for (name, service) in services {
        if let Some(build) = &service.build
            && build.tags.iter().chain([&image_of(project, name)]).any(|tag| short(tag) == short(image))
        {
            return Some(name);
        }
    }
    None
}

/// The images that the Dockerfile of a build names, apart from its named contexts.
fn images_in(dockerfile: &str, build: &Build) -> BTreeSet<String> {
    let args = build.args.iter().filter_map(|(name, value)| Some((name.as_str(), value.clone()?))).collect();
    let names = Dockerfile::parse(dockerfile).images(&args).names;
    names.into_iter().filter(|name| !build.additional_contexts.contains_key(name)).collect()
}

/// Adds to a build those builds of the project that it is based on, so that it never uses an older result of them.
struct BaseSearch<'a> {
    project: &'a Project,
    /// The services that wait for the current one.
    waiting: Vec<String>,
    builds: usize,
}

impl BaseSearch<'_> {
    fn build_of(&mut self, service: &str) -> Result<Build, String> {
        let project = self.project;
        let Some(mut build) = project.services.get(service).and_then(|it| it.build.clone()) else {
            return Err(format!("`additional_contexts` needs a service {service:?} with the key `build`"));
        };
        if build.dockerfile.is_some() && build.dockerfile_inline.is_some() {
            return Err(format!("{service} has both `dockerfile` and `dockerfile_inline`; remove one of them"));
        }
        if self.waiting.iter().any(|it| it == service) {
            let cycle = self.waiting.join(" -> ");
            return Err(format!("these builds need each other: {cycle} -> {service}; change `additional_contexts`"));
        }
        self.builds += 1;
        if self.builds > MOST_BUILDS {
            return Err(format!("it needs more than {MOST_BUILDS} other builds; use stages of one Dockerfile instead"));
        }
        self.waiting.push(service.to_owned());
        let mut images = images_in(&dockerfile_text(&build, &project.directory).unwrap_or_default(), &build);
        for context in build.additional_contexts.values_mut() {
            if let Some(other) = context.strip_prefix("service:") {
                let base = self.build_of(other)?;
                let image = image_of(project, other);
                *context = format!("docker-image://{image}");
                build.bases.insert(image, base);
            } else if let Some(image) = context.strip_prefix("docker-image://") {
                images.insert(image.to_owned());
            }
        }
        for other in images.iter().filter_map(|image| builder_of(project, image)) {
            let is_active = project.services[other].is_active || project.left_out.contains(other);
            // A service may give its image the name of the public image that it is based on.
            let image = image_of(project, other);
            if is_active && !self.waiting.iter().any(|it| image_of(project, it) == image) {
                build.bases.insert(image, self.build_of(other)?);
            }
        }
        self.waiting.pop();
        Ok(build)
    }
}

impl Machine<'_> {
    /// Adds the build of the service, or that of another service that builds its image.
    fn add_build(&mut self, image: &str) {
        let project = self.project;
        let builder = if self.service.build.is_some() { Some(self.name) } else { builder_of(project, image) };
        let Some(builder) = builder else { return };
        match (BaseSearch { project, waiting: Vec::new(), builds: 0 }).build_of(builder) {
            Ok(build) => self.set("build", |settings| settings.build = Some(build)),
            Err(why) => self.fail("build", &why),
        }
        if let Some(other) = builder_of(project, image).filter(|other| self.out.running.contains(*other))
            && project.services[other].build != project.services[builder].build
        {
            let message = format!("{other} has another build for {image}, but a name has one image; rename one");
            self.out.note(&self.key("image"), message);
        }
    }

    /// A name stands for one image, so that is pulled if any service that runs it says so.
    fn pull_policy(&self) -> Option<PullPolicy> {
        let image = self.service.image.as_ref()?;
        let running = self.out.running.iter().map(|name| &self.project.services[name]);
        let policies: Vec<_> = running.filter(|it| it.image.as_ref() == Some(image)).map(|it| it.pull_policy).collect();
        let most_often = policies.iter().flatten().min().copied();
        most_often.filter(|policy| *policy != PullPolicy::Never || !policies.contains(&None))
    }

    pub(super) fn add_image(&mut self) {
        let service = self.service;
        let image = image_of(self.project, self.name);
        self.add_build(&image);
        self.set(if service.image.is_some() { "image" } else { "build" }, |settings| settings.image = Some(image));
        let policy = self.pull_policy();
        self.set("pull_policy", |settings| settings.pull_policy = policy);
        if let Some(words) = &service.entrypoint {
            let entrypoint = self.join("entrypoint", words);
            self.set("entrypoint", |settings| settings.entrypoint = Some(entrypoint));
        }
        if let Some(words) = &service.command {
            let command = self.join("command", words);
            self.set("command", |settings| settings.command = command);
        }
        self.set("working_dir", |settings| settings.working_dir.clone_from(&service.working_dir));
        self.set("user", |settings| settings.user.clone_from(&service.user));
        self.set("group_add", |settings| settings.group_add.clone_from(&service.group_add));
    }
}
