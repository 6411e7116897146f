//! Lifecycle hooks other than start and stop.

use std::sync::{Arc, Mutex};

use akt::actor::StopReason;

use super::*;

type Log = Arc<Mutex<Vec<String>>>;

#[actor(states(Closed, Open), passivate = "5s")]
struct Door {
    number: u32,
    log: Log,
    visits: u32,
}

impl Door {
    fn note(&self, what: &str) {
        self.log
            .lock()
            .unwrap()
            .push(format!("{what} {}", self.visits));
    }
}

#[handlers]
impl Door {
    #[on(start)]
    fn start(&mut self) {
        self.note("start");
    }

    #[on(restart)]
    async fn renewed(&mut self) {
        tokio::task::yield_now().await;
        self.note("restart");
    }

    #[on(passivate)]
    async fn leaves(&mut self, ctx: &mut Ctx) -> Result<(), StartError> {
        tokio::task::yield_now().await;
        assert!(ctx.path().as_str().contains("user"));
        self.note("passivate");
        Err(StartError::new("it leaves all the same"))
    }

    #[on(state_change)]
    async fn changed(&mut self, before: DoorState, ctx: &mut Ctx<Self>) {
        tokio::task::yield_now().await;
        self.note(&format!("{before:?} to {:?}", ctx.state()));
    }

    #[on(stop)]
    fn stop(&mut self) {
        self.note("stop");
    }

    #[handler]
    pub fn visit(&mut self) -> u32 {
        self.visits += 1;
        self.number
    }

    #[handler]
    pub fn turn(&mut self, times: u32, ctx: &mut Ctx<Self>) {
        for _ in 0..times {
            ctx.become_(match ctx.state() {
                DoorState::Closed => DoorState::Open,
                DoorState::Open => DoorState::Closed,
            });
        }
    }

    #[handler]
    pub fn slam(&self) {
        panic!("planned: slammed");
    }
}

async fn door(system: &ActorSystem) -> Result<(DoorRef, Log), SpawnError> {
    let log = Log::default();
    let shared = Arc::clone(&log);
    let door = system
        .spawn_with(move || Door {
            number: 9,
            log: Arc::clone(&shared),
            visits: 0,
        })
        .await?;
    Ok((door, log))
}

fn told(log: &Log) -> Vec<String> {
    std::mem::take(&mut log.lock().unwrap())
}

#[tokio::test(start_paused = true)]
async fn hook_runs_on_old_state_before_restart() -> TestResult {
    let system = ActorSystem::new("test")?;
    let (door, log) = door(&system).await?;
    door.visit().await?;
    door.restart()?;
    assert_eq!(door.visit().await?, 9);
    assert_eq!(told(&log), ["start 0", "restart 1", "start 0"]);
    assert_eq!(door.slam().await, Err(AskError::Panicked));
    door.visit().await?;
    assert_eq!(told(&log), ["restart 1", "start 0"], "also after a panic");
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn passivation_hook_runs_before_stop_hook() -> TestResult {
    let system = ActorSystem::new("test")?;
    let (door, log) = door(&system).await?;
    door.visit().await?;
    assert_eq!(door.stopped().await.reason, StopReason::Passivated);
    assert_eq!(told(&log), ["start 0", "passivate 1", "stop 1"]);
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn transition_hook_runs_once_before_next_message() -> TestResult {
    let system = ActorSystem::new("test")?;
    let (door, log) = door(&system).await?;
    door.turn(1).tell()?;
    door.visit().await?;
    assert_eq!(told(&log), ["start 0", "Closed to Open 0"]);
    door.turn(2).await?;
    door.visit().await?;
    assert_eq!(told(&log), [""; 0], "it is where it was");
    door.turn(3).tell()?;
    door.visit().await?;
    assert_eq!(told(&log), ["Open to Closed 2"]);
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn kill_runs_no_hooks() -> TestResult {
    let system = ActorSystem::new("test")?;
    let (door, log) = door(&system).await?;
    door.visit().await?;
    door.kill();
    assert_eq!(door.stopped().await.reason, StopReason::Killed);
    assert_eq!(told(&log), ["start 0"]);
    Ok(())
}
