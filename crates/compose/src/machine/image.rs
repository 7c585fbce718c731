//! Translates the image of a service, and the keys that replace parts of its configuration.

use seedstorm_application::settings::ImageBuild;

use super::Machine;
use crate::build::Build;

impl Machine<'_> {
    pub(super) fn add_image(&mut self) {
        let service = self.service;
        match &service.image {
            Some(image) => self.set("image", |settings| settings.image = Some(image.clone())),
            None => {
                let image = format!("{}-{}", self.project.name, self.name).to_lowercase();
                self.set("build", |settings| settings.image = Some(image));
            }
        }
        // One service may build the image that others use.
        let mut others = self.project.services.values().filter(|it| it.image.is_some() && it.image == service.image);
        let build = service.build.as_ref().or_else(|| others.find_map(|other| other.build.as_ref()));
        if let Some(Build { context, dockerfile, target, args }) = build.cloned() {
            let args = args.into_iter().map(|(name, value)| (name, Some(value))).collect();
            self.set("build", |settings| settings.build = Some(ImageBuild { context, dockerfile, target, args }));
        }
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
