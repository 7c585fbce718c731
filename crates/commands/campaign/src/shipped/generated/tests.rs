use std::marker::PhantomData;
use std::path::Path;

use seedstorm_kernel::runner::ProtocolRunner;
use seedstorm_model::process::{Io, NodeId, Process, SingleValueDisk};
use seedstorm_model::protocol::{ParamError, Protocol, ProtocolInfo, Setup};
use seedstorm_model::workload::{NoClients, NoParams};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::*;
use crate::shipped;

#[derive(Debug)]
struct Idle;

impl Process for Idle {
    type Config = ();
    type Msg = ();
    type Timer = ();
    type Disk = SingleValueDisk<u64>;
    type Op = ();
    type Reply = ();
    type Fact = ();

    fn boot(_disk: &SingleValueDisk<u64>, _io: &mut Io<'_, Self>) -> Self {
        Self
    }

    fn on_message(&mut self, _from: NodeId, (): (), _io: &mut Io<'_, Self>) {}

    fn on_timer(&mut self, (): (), _io: &mut Io<'_, Self>) {}
}

/// A protocol with the settings `P`. It asserts that a group `pair` has two nodes.
struct WithParams<P>(PhantomData<P>);

impl<P: Serialize + DeserializeOwned + Default + 'static> Protocol for WithParams<P> {
    type Node = Idle;
    type Checks = ();
    type Workload = NoClients;
    type Params = P;

    const NAME: &'static str = "idle";
    const ABOUT: &'static str = "does nothing";

    fn config(setup: &Setup<'_, P>) -> Result<(), ParamError> {
        assert!(setup.layout.groups().iter().all(|group| group.name != "pair" || group.members.len() == 2));
        Ok(())
    }
}

type Plain = WithParams<NoParams>;

/// The bug hunt of a protocol with this description. Both of its scenarios must be valid.
fn hunt_of(info: ProtocolInfo) -> Value {
    let runner = ProtocolRunner::<Plain>::described(info);
    let [hunt, start] = [bug_hunt(&runner), starting_scenario(&runner)].map(|text| Document::parse(&text).unwrap());
    for document in [&hunt, &start] {
        assert_eq!(runner_for(&[&runner], document).err(), None);
    }
    hunt.value().clone()
}

#[test]
fn every_group_gets_a_size_that_the_protocol_accepts() {
    let hunt = hunt_of(ProtocolInfo { groups: &["coordinator", "pair", "worker", "*"], ..Plain::info() });
    assert_eq!(hunt["nodes"]["one_of"][0], json!({ "coordinator": 1, "pair": 2, "worker": 3 }));
    assert_eq!(hunt["nodes"]["one_of"][3], json!({ "coordinator": 1, "pair": 2, "worker": 5 }));
    assert_eq!(hunt_of(ProtocolInfo { groups: &["pair"], ..Plain::info() })["nodes"], 2);
}

#[test]
fn clients_and_crashes_need_a_workload_and_a_disk() {
    let plain = hunt_of(Plain::info());
    assert!(plain["workload"].is_null() && plain["faults"]["crash"].is_object());
    let other = hunt_of(ProtocolInfo { has_clients: true, has_disk: false, ..Plain::info() });
    assert!(other["workload"]["clients"].is_object() && other["workload"]["keys"].is_null());
    assert!(["crash", "kill", "power"].iter().all(|kind| other["faults"][kind].is_null()));
}

#[test]
fn faults_target_all_roles_unless_one_is_the_leader() {
    let info = ProtocolInfo { roles: &["head", "tail"], ..Plain::info() };
    assert_eq!(hunt_of(info)["faults"]["crash"]["who"], json!({ "one_of": [{ "role": "head" }, { "role": "tail" }] }));
    assert!(hunt_of(ProtocolInfo { leader_role: Some("head"), ..info })["faults"]["crash"]["who"].is_null());
}

#[test]
fn a_required_setting_is_named_and_is_in_the_starting_scenario() {
    #[derive(Default, Serialize, Deserialize)]
    struct Required {
        quorum: u32,
    }
    let runner = ProtocolRunner::<WithParams<Required>>::NEW;
    shipped::add_protocols(&[runner]);
    let error = shipped::load(Path::new("idle")).unwrap_err().message;
    assert!(error.contains("\"quorum\" is missing") && error.contains("#[serde(default)]"), "{error}");
    let start = Document::parse(&starting_scenario(runner)).unwrap();
    assert_eq!(runner_for(&[runner], &start).err(), None);
}

#[test]
fn the_name_of_a_protocol_comes_before_an_alias() {
    shipped::add_protocols(&[&ProtocolRunner::<Plain>::described(ProtocolInfo { name: "3pc", ..Plain::info() })]);
    assert_eq!(shipped::protocol(Path::new("3pc")), Some("3pc"));
    assert_eq!(shipped::load(Path::new("3pc/start")).unwrap().protocol(), Some("3pc"));
    assert_eq!(shipped::protocol_name("three-phase"), "three_phase");
}
