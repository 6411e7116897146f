//! A grain's deadlines are kept when it moves to another node.

use akt::prelude::*;
use akt::testkit::sim::Simulation;
use akt_tests::support::{Log, Warnings};

use crate::simulation::{SECOND, seed};

const KEYS: u64 = 30;

macro_rules! alarm {
    ($name:ident, [$($option:tt)*], $($hook:tt)*) => {
        #[grain(key = u64 $($option)*)]
        #[derive(Default)]
        struct $name;

        #[handlers]
        impl $name {
            $($hook)*

            #[handler]
            pub fn arm(&self, ctx: &mut Ctx<Self>) {
                let text = format!("{} {}", stringify!($name), ctx.key());
                ctx.timer("alarm").after(60 * SECOND, |me| me.ring(text));
            }

            #[handler]
            pub fn arm_closure(&self, ctx: &mut Ctx<Self>) {
                ctx.timer("closure").run_once(60 * SECOND, |_, _| ());
            }

            #[handler]
            pub fn arm_local(&self, ctx: &mut Ctx<Self>) {
                ctx.timer("local").after(60 * SECOND, |me| me.run(|| ()));
            }

            #[handler(local)]
            fn run(&self, function: fn()) {
                function();
            }

            #[handler]
            pub fn disarm(&self, ctx: &mut Ctx<Self>) {
                ctx.cancel_timer("alarm");
            }

            #[handler]
            fn ring(&self, text: String, ctx: &Ctx<Self>) {
                let context = ctx.context().unwrap_or_default();
                let text = format!("{text}{}", context.get("tenant").unwrap_or_default());
                ctx.system().extension::<Log>().unwrap().add(text);
            }
        }
    };
}

alarm!(Plain, [],);
alarm!(Stored, [, name = "Stored", durable],);
alarm!(
    Hooked,
    [],
    #[on(start)]
    fn start(&self, ctx: &mut Ctx<Self>) {
        ctx.timer("alarm")
            .after(3600 * SECOND, |me| me.ring("hook".to_owned()));
        ctx.timer("tick").every(3600 * SECOND, |me| me.disarm());
        ctx.timer("own").run_once(3600 * SECOND, |_, _| ());
    }
);

fn cluster(log: &Log) -> Simulation {
    let log = log.clone();
    let mut sim = Simulation::new(seed(), 3, move |_, node| {
        let log = log.clone();
        let node = node.system(|system| system.extension::<Log>(log));
        node.grain::<Plain>().grain::<Stored>().grain::<Hooked>()
    });
    sim.start_all();
    sim
}

fn restart_each(sim: &mut Simulation) {
    for node in 0..3 {
        sim.shutdown(node);
        sim.start_all();
        sim.run_for(3 * SECOND);
    }
}

#[test]
fn one_shot_timers_fire_once_and_on_time_through_a_rolling_restart() {
    let warnings = Warnings::capture();
    let log = Log::default();
    let mut sim = cluster(&log);
    let began = sim.elapsed();
    sim.run_on(0, |node| async move {
        for key in 0..=KEYS {
            node.grain::<Plain>(key).arm().await.unwrap();
            node.grain::<Stored>(key).arm().await.unwrap();
            node.grain::<Hooked>(key).arm().await.unwrap();
        }
    });
    let armed = sim.elapsed();
    restart_each(&mut sim);
    sim.run_on(0, |node| async move {
        node.grain::<Plain>(KEYS).disarm().await.unwrap();
        node.grain::<Stored>(KEYS).disarm().await.unwrap();
        node.grain::<Hooked>(KEYS).disarm().await.unwrap();
    });
    sim.run_for(began + 59 * SECOND - sim.elapsed());
    assert_eq!(log.all(), [""; 0]);

    sim.run_for(armed + 61 * SECOND - sim.elapsed());
    for kind in ["Plain", "Stored", "Hooked"] {
        for key in 0..KEYS {
            assert_eq!(log.count(&format!("{kind} {key}")), 1, "{kind} {key}");
        }
    }
    assert_eq!(log.all().len() as u64, 3 * KEYS);
    assert!(!warnings.take().contains("a timer did not move"));
}

#[test]
fn timer_that_cannot_move_is_reported() {
    let warnings = Warnings::capture();
    let mut sim = cluster(&Log::default());
    sim.run_on(0, |node| async move {
        node.grain::<Plain>(1).arm_closure().await.unwrap();
    });
    restart_each(&mut sim);
    assert_eq!(warnings.take().matches("a timer did not move").count(), 1);
}

#[test]
fn timer_keeps_its_context_through_each_move() {
    let log = Log::default();
    let mut sim = cluster(&log);
    sim.run_on(0, |node| {
        let context = akt::actor::MessageContext::new().with("tenant", " of acme");
        context.scope(async move {
            for key in 0..KEYS {
                node.grain::<Plain>(key).arm().await.unwrap();
                node.grain::<Stored>(key).arm().await.unwrap();
            }
        })
    });
    restart_each(&mut sim);
    sim.run_for(61 * SECOND);
    for kind in ["Plain", "Stored"] {
        for key in 0..KEYS {
            assert_eq!(
                log.count(&format!("{kind} {key} of acme")),
                1,
                "{kind} {key}"
            );
        }
    }
}

#[test]
fn shutdown_counts_only_the_timers_that_a_handler_has_set_and_that_cannot_move() {
    let mut sim = cluster(&Log::default());
    let (dropped, grains) = sim.run_on(0, |node| async move {
        for key in 0..KEYS {
            let grain = node.grain::<Hooked>(key);
            grain.arm().await.unwrap();
            grain.arm_closure().await.unwrap();
            grain.arm_local().await.unwrap();
        }
        let grains = node.grains().count() as u64;
        (node.shutdown().await.dropped, grains)
    });
    assert!(grains > 0);
    assert_eq!(dropped, 2 * grains);
}

#[test]
fn last_host_counts_the_timers_that_a_handler_has_set() {
    let mut sim = Simulation::new(seed(), 1, |_, node| node.grain::<Hooked>());
    sim.start_all();
    sim.run_on(0, |node| async move {
        let [armed, disarmed, stopped] = [1, 2, 3].map(|key| node.grain::<Hooked>(key));
        for grain in [&armed, &disarmed, &stopped] {
            grain.arm().await.unwrap();
        }
        disarmed.disarm().await.unwrap();
        stopped.stop();
    });
    sim.run_for(SECOND);
    let dropped = sim.run_on(0, |node| async move { node.shutdown().await.dropped });
    assert_eq!(dropped, 1);
}

#[test]
fn timers_move_while_the_store_is_down_and_asks_do_not_wait_for_it() {
    let log = Log::default();
    let mut sim = cluster(&log);
    sim.run_on(0, |node| async move {
        for key in 0..KEYS {
            node.grain::<Stored>(key).arm().await.unwrap();
        }
    });
    (0..3).for_each(|node| sim.cut_store(node));
    sim.shutdown(1);
    sim.run_for(15 * SECOND);
    let replies = sim.run_on(0, |node| async move {
        let ask = |key| node.grain::<Stored>(key).arm_closure().into_future();
        futures_util::future::join_all((0..KEYS).map(ask)).await
    });
    for reply in replies {
        assert!(
            matches!(reply, Ok(()) | Err(AskError::Store(_))),
            "{reply:?}"
        );
    }
    sim.heal();
    sim.run_for(60 * SECOND);
    assert_eq!(log.all().len() as u64, KEYS);
}
