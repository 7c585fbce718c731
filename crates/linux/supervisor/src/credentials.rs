//! The user, the groups and the capabilities of a thread, with the rules of `credentials(7)` and `capabilities(7)`.

use seedstorm_machine::files::User;

use crate::abi::{Errno, u32_at};

/// The user who may read every file.
pub(crate) fn superuser() -> User {
    User { ids: [0; 2], groups: Vec::new(), overrides: true }
}

/// A capability, by its number.
#[derive(Clone, Copy)]
pub(crate) enum Capability {
    Chown = 0,
    DacOverride = 1,
    Fowner = 3,
    Kill = 5,
    Setgid = 6,
    Setuid = 7,
    Setpcap = 8,
    NetRaw = 13,
    IpcOwner = 15,
    SysChroot = 18,
    SysAdmin = 21,
    SysNice = 23,
    Setfcap = 31,
}

/// The highest number of a capability.
pub(crate) const LAST_CAPABILITY: u64 = 40;
pub(crate) const ALL_CAPABILITIES: u64 = (2 << LAST_CAPABILITY) - 1;

/// The capabilities that `setcap` gives a program.
#[derive(Clone, Copy)]
pub(crate) struct FileCapabilities {
    permitted: u64,
    inheritable: u64,
    is_effective: bool,
}

impl FileCapabilities {
    /// The extended attribute that holds them.
    pub(crate) const ATTRIBUTE: &str = "security.capability";

    /// Reads a `vfs_cap_data` of revision 2 or 3.
    pub(crate) fn parse(value: &[u8]) -> Option<Self> {
        let (([effective @ (0 | 1), 0, 0, 2, ..], 20) | ([effective @ (0 | 1), 0, 0, 3, ..], 24)) =
            (value, value.len())
        else {
            return None;
        };
        let set = |at: usize| u64::from(u32_at(value, at)) | u64::from(u32_at(value, at + 8)) << 32;
        Some(Self { permitted: set(4), inheritable: set(8), is_effective: *effective == 1 })
    }
}

/// The argument that leaves an id as it is.
pub(crate) const UNCHANGED: u32 = u32::MAX;

/// Whether a call is about user ids or group ids.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum IdKind {
    User,
    Group,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Ids {
    pub(crate) real: u32,
    pub(crate) effective: u32,
    pub(crate) saved: u32,
}

impl Ids {
    pub(crate) fn all(self) -> [u32; 3] {
        [self.real, self.effective, self.saved]
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Credentials {
    pub(crate) user: Ids,
    pub(crate) group: Ids,
    pub(crate) groups: Vec<u32>,
    /// The capability sets, with a bit for each capability.
    pub(crate) effective: u64,
    pub(crate) permitted: u64,
    pub(crate) inheritable: u64,
    pub(crate) bounding: u64,
    pub(crate) ambient: u64,
    /// `PR_SET_KEEPCAPS`.
    pub(crate) keeps_capabilities: bool,
}

impl Credentials {
    /// Those of a program that starts as this user and group.
    pub(crate) fn new(ids: [u32; 2]) -> Self {
        let [user, group] = ids.map(|id| Ids { real: id, effective: id, saved: id });
        let (effective, permitted, inheritable, ambient, keeps_capabilities) = Default::default();
        let (groups, bounding) = (Vec::new(), ALL_CAPABILITIES);
        Self { user, group, groups, effective, permitted, inheritable, bounding, ambient, keeps_capabilities }
    }

    pub(crate) fn has(&self, capability: Capability) -> bool {
        self.effective >> capability as u32 & 1 != 0
    }

    pub(crate) fn require(&self, capability: Capability) -> Result<(), Errno> {
        self.has(capability).then_some(()).ok_or(libc::EPERM)
    }

    pub(crate) fn ids(&self, kind: IdKind) -> Ids {
        if kind == IdKind::User { self.user } else { self.group }
    }

    /// The effective user and group.
    pub(crate) fn owner(&self) -> [u32; 2] {
        [self.user.effective, self.group.effective]
    }

    /// What permission checks of files use.
    pub(crate) fn file_user(&self) -> User {
        User { ids: self.owner(), groups: self.groups.clone(), overrides: self.has(Capability::DacOverride) }
    }

    /// Checks that it may change the mode or the times of a file with this owner.
    pub(crate) fn require_owner(&self, [user, _]: [u32; 2]) -> Result<(), Errno> {
        if user == self.user.effective { Ok(()) } else { self.require(Capability::Fowner) }
    }

    pub(crate) fn may_signal(&self, other: &Self) -> bool {
        let is_own = |id: u32| id == other.user.real || id == other.user.saved;
        self.has(Capability::Kill) || is_own(self.user.real) || is_own(self.user.effective)
    }

    fn may_set(&self, kind: IdKind) -> bool {
        self.has(if kind == IdKind::User { Capability::Setuid } else { Capability::Setgid })
    }

    /// `setuid` and `setgid`.
    pub(crate) fn set_id(&mut self, kind: IdKind, id: u32) -> Result<(), Errno> {
        let Ids { real, saved, .. } = self.ids(kind);
        match id {
            UNCHANGED => Err(libc::EINVAL),
            _ if self.may_set(kind) => self.set_ids(kind, [id; 3]),
            _ if id == real || id == saved => self.set_ids(kind, [UNCHANGED, id, UNCHANGED]),
            _ => Err(libc::EPERM),
        }
    }

    /// `setreuid` and `setregid`.
    pub(crate) fn set_real_and_effective(&mut self, kind: IdKind, real: u32, effective: u32) -> Result<(), Errno> {
        let old = self.ids(kind);
        if !self.may_set(kind) && ![UNCHANGED, old.real, old.effective].contains(&real) {
            return Err(libc::EPERM);
        }
        let saves = real != UNCHANGED || ![UNCHANGED, old.real].contains(&effective);
        let effective = if effective == UNCHANGED { old.effective } else { effective };
        self.set_ids(kind, [real, effective, if saves { effective } else { UNCHANGED }])
    }

    /// `setresuid` and `setresgid`.
    pub(crate) fn set_ids(&mut self, kind: IdKind, wanted: [u32; 3]) -> Result<(), Errno> {
        let old = self.ids(kind).all();
        let new: [u32; 3] = std::array::from_fn(|at| if wanted[at] == UNCHANGED { old[at] } else { wanted[at] });
        if !self.may_set(kind) && !new.iter().all(|id| old.contains(id)) {
            return Err(libc::EPERM);
        }
        let [real, effective, saved] = new;
        if kind == IdKind::Group {
            self.group = Ids { real, effective, saved };
            return Ok(());
        }
        if old.contains(&0) && !new.contains(&0) {
            self.ambient = 0;
            if !self.keeps_capabilities {
                (self.permitted, self.effective) = (0, 0);
            }
        }
        if (self.user.effective == 0) != (effective == 0) {
            self.effective = if effective == 0 { self.permitted } else { 0 };
        }
        self.user = Ids { real, effective, saved };
        Ok(())
    }

    /// `capset`.
    pub(crate) fn set_capabilities(&mut self, sets: [u64; 3]) -> Result<(), Errno> {
        let [effective, permitted, inheritable] = sets.map(|set| set & ALL_CAPABILITIES);
        let can_add = self.bounding & if self.has(Capability::Setpcap) { ALL_CAPABILITIES } else { self.permitted };
        if permitted & !self.permitted | effective & !permitted | inheritable & !(self.inheritable | can_add) != 0 {
            return Err(libc::EPERM);
        }
        (self.effective, self.permitted, self.inheritable) = (effective, permitted, inheritable);
        self.ambient &= permitted & inheritable;
        Ok(())
    }

    /// Applies the capabilities of the file that it has just [executed](Self::execute). Root has them all anyway.
    pub(crate) fn gain(&mut self, file: FileCapabilities, at_most: u64) {
        self.ambient = 0;
        if self.user.real != 0 && self.user.effective != 0 {
            self.permitted = (file.permitted & self.bounding | file.inheritable & self.inheritable) & at_most;
            self.effective = if file.is_effective { self.permitted } else { 0 };
        }
    }

    /// Applies `execve`. The set-user-ID bit of a file has no effect.
    pub(crate) fn execute(&mut self) {
        (self.user.saved, self.group.saved) = (self.user.effective, self.group.effective);
        let is_root = self.user.real == 0 || self.user.effective == 0;
        self.permitted = if is_root { self.bounding | self.inheritable } else { self.ambient };
        self.effective = if self.user.effective == 0 { self.permitted } else { self.ambient };
        self.keeps_capabilities = false;
    }
}
