//! An instance's part in a recovery, and what it does about peers that are in another cluster.

use std::time::Duration;

use super::LEASE;
use crate::codec::encode;
use crate::instance::record::{Id, Lineage, Recovered, Seal};
use crate::instance::report::{Details, Since, StoreSummary};
use crate::instance::requests::Reply;
use crate::instance::responder::Order;
use crate::instance::running::{Following, Instance};
use crate::instance::survey::Survey;
use crate::instance::{Host, Network, Node, reasons};
use crate::replica::Contents;
use crate::storage::Record;
use crate::timer::Timer;
use crate::types::{ClusterId, Error, Seat};

impl<H: Host, N: Network, C: Timer> Instance<'_, H, N, C> {
    pub(in crate::instance) async fn obey(&mut self, order: Order) -> Result<Reply, Error> {
        let follows = |recovery| self.following.is_some_and(|following| following.recovery == Some(recovery));
        match order {
            Order::Seal { recovery, cluster } => return self.seal(recovery, cluster).await,
            Order::Found { recovery, recovered, records } if follows(recovery) => {
                let seal = Seal { cluster: self.details.cluster, founds: Some(recovered.clone()) };
                self.update(|record| record.lineage.seal = Some(seal)).await?;
                self.host.replace_store(records).await?;
                self.found(recovered).await?;
                self.start_store(false).await?;
            }
            Order::Follow { recovery, recovered } if follows(recovery) => {
                self.follow(recovered.cluster, Some(recovered)).await?;
            }
            Order::Found { .. } | Order::Follow { .. } => return Ok(Reply::Declined {}),
        }
        Ok(Reply::Done {})
    }

    /// `cluster` is the one that the coordinator means to replace.
    async fn seal(&mut self, recovery: Id, cluster: Option<ClusterId>) -> Result<Reply, Error> {
        let now = self.io.timer.now();
        let is_free = match self.following {
            Some(following) if following.recovery == Some(recovery) => true,
            Some(following) if now < following.until => false,
            _ => self.record.is_some() && self.details.cluster == cluster && !self.details.has_quorum,
        };
        if !is_free {
            return Ok(Reply::Declined {});
        }
        if self.following.is_none() {
            self.host.warn("a recovery stops this instance's store");
            self.stop_node().await;
            let seal = Seal { cluster, founds: None };
            self.update(|record| (record.has_cluster, record.lineage.seal) = (true, Some(seal))).await?;
            self.read_sealed().await?;
        }
        self.following = Some(Following { recovery: Some(recovery), until: self.io.timer.now() + LEASE });
        let length = self.io.responder.read(|shared| shared.sealed.as_ref().map_or(0, Vec::len)) as u64;
        Ok(Reply::Sealed { report: self.whole_report().encode().into(), length })
    }

    /// Offers the sealed store's records to coordinators.
    async fn read_sealed(&mut self) -> Result<(), Error> {
        let records = self.host.read_store().await?;
        let bytes = self.details.kept.is_none().then(|| encode(&records));
        self.details.store = summary(records)?;
        let stored = self.details.store.as_ref().and_then(|store| store.cluster);
        self.details.cluster = stored.or(self.lineage().seal.and_then(|seal| seal.cluster));
        self.io.responder.change(|shared| shared.sealed = bytes.or(shared.sealed.take()));
        self.publish_report();
        Ok(())
    }

    /// Takes up what the record says, after the directory was opened.
    pub(in crate::instance) async fn resume_recovery(&mut self) -> Result<(), Error> {
        let Lineage { seal, recovered, sole_seat_of, .. } = self.lineage();
        self.details.cluster = self.details.cluster.or(sole_seat_of);
        if let Some(recovered) = recovered.filter(|_| self.details.recovered.is_none()) {
            self.client.cluster().move_to(recovered.cluster).await;
            (self.details.cluster, self.details.recovered) = (Some(recovered.cluster), Some(recovered));
        }
        let Some(seal) = seal else { return Ok(()) };
        self.following = Some(Following { recovery: None, until: self.io.timer.now() + LEASE });
        self.read_sealed().await?;
        match seal.founds.filter(|new| self.details.cluster == Some(new.cluster)) {
            Some(recovered) => self.found(recovered).await,
            None => Ok(()),
        }
    }

    /// The store is that of the new cluster's only seat.
    async fn found(&mut self, recovered: Recovered) -> Result<(), Error> {
        self.host
            .warn(&format!("this instance has recovered its cluster, whose ID is now {}", recovered.cluster));
        let sole_seat_of = Some(recovered.cluster);
        let lineage =
            Lineage { sole_seat_of, seal: None, recovered: Some(recovered.clone()), is_growing: true };
        self.move_to(recovered.cluster, Some(recovered)).await;
        self.drop_kept();
        self.update(|record| (record.claim, record.is_seated, record.lineage) = (Seat::new(1), true, lineage))
            .await
    }

    /// Frees the records of the store from before a recovery.
    pub(in crate::instance) fn drop_kept(&mut self) {
        self.details.kept = None;
        self.io.responder.change(|shared| shared.sealed = None);
    }

    /// Discards the store, and becomes a spare of `cluster`. That may have only one copy so far, so the old records stay
    /// available to a further recovery.
    async fn follow(&mut self, cluster: ClusterId, recovered: Option<Recovered>) -> Result<(), Error> {
        self.host.warn(&format!("after a recovery, this instance joins cluster {cluster} with a new store"));
        self.stop_node().await;
        if self.record.is_some() {
            if self.following.is_none() {
                self.read_sealed().await?;
            }
            self.details.kept = self.details.source().cloned();
            self.discard_store().await?;
        }
        let lineage = Lineage { recovered: recovered.clone(), ..Lineage::default() };
        self.move_to(cluster, recovered).await;
        self.update(|record| record.lineage = lineage).await?;
        self.dial_all();
        Ok(())
    }

    async fn move_to(&mut self, cluster: ClusterId, recovered: Option<Recovered>) {
        self.client.cluster().move_to(cluster).await;
        self.io.responder.change(|shared| shared.reserved = None);
        (self.following, self.was_seated) = (None, false);
        let cluster = Some(cluster);
        self.details = Details {
            cluster,
            since: None,
            has_quorum: false,
            recovered,
            store: None,
            ..self.details.clone()
        };
    }

    /// Whether the store may run without a look at the peers.
    pub(in crate::instance) fn may_start_store(&self) -> bool {
        self.following.is_none() && self.report.has_cluster && !self.is_returning()
    }

    /// Whether the store is a quorum by itself, and has not run since the instance started.
    pub(in crate::instance) fn is_returning(&self) -> bool {
        self.node.is_none() && self.details.store.is_none() && self.lineage().sole_seat_of.is_some()
    }

    /// Follows a recovery that the peers report. Returns the reason if the store must not run yet.
    ///
    /// # Errors
    /// The only seat of a cluster has returned, and its peers have another.
    pub(in crate::instance) async fn check_peers(
        &mut self,
        survey: &Survey,
    ) -> Result<Option<String>, Error> {
        let own = self.details.cluster;
        let ends = self.following.map(|following| following.until);
        // A recovery that was given up leaves sealed instances, which join whatever cluster of theirs has a quorum.
        let mut after_lease = ends.into_iter().flat_map(|ends| survey.serving(ends));
        let resumed = after_lease.find(|(_, its)| own.is_none() || its.cluster == own);
        let is_successor = |its: &Details| match own {
            Some(own) => its.replaces(own),
            None => ends.is_some() && its.recovered.is_some(),
        };
        let serving = || survey.serving(Duration::ZERO);
        let next =
            serving().find(|(_, its)| is_successor(its)).or(resumed).filter(|_| !self.details.has_quorum);
        if let Some((cluster, recovered)) =
            next.and_then(|(_, its)| Some((its.cluster?, its.recovered.clone())))
        {
            self.follow(cluster, recovered).await?;
        } else if self.following.is_some() {
            return Ok(Some(reasons::recovery()));
        } else if self.is_returning() {
            if !survey.has_asked_listed() || self.report.peers.is_empty() {
                let failure = self.lookup_failure.as_ref().map(|(why, _)| reasons::addresses(why));
                return Ok(failure.or(Some(reasons::REPORTS.into())));
            }
            let is_own = |its: &Details| its.cluster == own && its.store.is_some();
            let other =
                serving().find(|(_, its)| its.cluster != own && its.configured == self.details.configured);
            if let Some((address, _)) = other.filter(|_| !survey.details().any(|(_, its)| is_own(its))) {
                return Err(Error::Refused { why: reasons::outdated_directory(address) });
            }
        }
        self.learn_from(survey).await?;
        Ok(None)
    }

    /// Takes over what peers of the same cluster know about its origin.
    async fn learn_from(&mut self, survey: &Survey) -> Result<(), Error> {
        let Some(own) = self.details.cluster else { return Ok(()) };
        for (_, its) in survey.details().filter(|(_, its)| its.cluster == Some(own)) {
            let known = [self.details.since, its.since].into_iter().flatten();
            self.details.since = known.min_by_key(|since| (!since.is_creation, since.unix_ms));
            self.details.recovered = self.details.recovered.take().or_else(|| its.recovered.clone());
        }
        let Some(recovered) = self.details.recovered.clone() else { return Ok(()) };
        if recovered.replaces.contains(&own) {
            // A new store has met a seat of the old cluster first.
            return self.follow(recovered.cluster, Some(recovered)).await;
        }
        if recovered.cluster == own && self.client.cluster().id() != Some(own) {
            self.client.cluster().move_to(own).await;
        }
        self.update(|record| record.lineage.recovered = Some(recovered)).await
    }

    /// Why this instance must not be ready, if a peer is in a cluster that has replaced its own, or is surely older.
    pub(in crate::instance) fn precedence(&self, survey: &Survey) -> Option<String> {
        let own = self.details.cluster?;
        let is_older = |its: &Details| match (self.details.since, its.since) {
            (Some(Since { unix_ms: created, is_creation: true }), Some(theirs)) => theirs.unix_ms < created,
            _ => false,
        };
        let mut others = survey.serving(Duration::ZERO).filter(|(_, its)| its.cluster != Some(own));
        let (address, its) = others.find(|(_, its)| its.replaces(own) || is_older(its))?;
        Some(reasons::precedence(address, its.cluster?))
    }
}

fn summary(records: Vec<Record>) -> Result<Option<StoreSummary>, Error> {
    if records.is_empty() {
        return Ok(None);
    }
    let contents = Contents::read(records)?;
    let roster = &contents.roster;
    Ok(contents.stores.first().map(|id| StoreSummary {
        id: *id,
        cluster: contents.cluster_id,
        has_copy: contents.has_copy,
        epoch: roster.epoch,
        size: roster.cluster_size.into(),
        holders: Seat::all(roster.cluster_size).filter_map(|seat| roster.holder(seat)).collect(),
    }))
}
