;; Inner products of quantized vectors, with SIMD. `kernel.test.ts` compiles
;; this file to `kernel-code.ts`.
(module
  (import "arena" "memory" (memory 1 65536))

  ;; Stores the inner products of $target with the rows $a to $d at $products. Four rows share each load of the target.
  ;; The numbers have 8 bits, and range from -127 to 127. $bytes is a multiple of 16, and not 0.
  (func $dotFour
    (param $target i32) (param $a i32) (param $b i32) (param $c i32) (param $d i32) (param $bytes i32) (param $products i32)
    (local $at i32) (local $part v128) (local $sumA v128) (local $sumB v128) (local $sumC v128) (local $sumD v128)
    (loop $next
      (local.set $part (v128.load8x8_s (i32.add (local.get $target) (local.get $at))))
      (local.set $sumA
        (i32x4.add
          (local.get $sumA)
          (i32x4.dot_i16x8_s (v128.load8x8_s (i32.add (local.get $a) (local.get $at))) (local.get $part))))
      (local.set $sumB
        (i32x4.add
          (local.get $sumB)
          (i32x4.dot_i16x8_s (v128.load8x8_s (i32.add (local.get $b) (local.get $at))) (local.get $part))))
      (local.set $sumC
        (i32x4.add
          (local.get $sumC)
          (i32x4.dot_i16x8_s (v128.load8x8_s (i32.add (local.get $c) (local.get $at))) (local.get $part))))
      (local.set $sumD
        (i32x4.add
          (local.get $sumD)
          (i32x4.dot_i16x8_s (v128.load8x8_s (i32.add (local.get $d) (local.get $at))) (local.get $part))))
      (br_if $next (i32.ne (local.tee $at (i32.add (local.get $at) (i32.const 8))) (local.get $bytes))))
    (v128.store
      (local.get $products)
      (call $addPairs
        (call $addPairs (local.get $sumA) (local.get $sumB))
        (call $addPairs (local.get $sumC) (local.get $sumD)))))

  ;; Adds neighbouring lanes: the first two results come from $x, and the others from $y.
  (func $addPairs (param $x v128) (param $y v128) (result v128)
    (i32x4.add
      (i8x16.shuffle 0 1 2 3 8 9 10 11 16 17 18 19 24 25 26 27 (local.get $x) (local.get $y))
      (i8x16.shuffle 4 5 6 7 12 13 14 15 20 21 22 23 28 29 30 31 (local.get $x) (local.get $y))))

  ;; The address at $at, or the last one if the addresses end before it.
  (func $rowAt (param $at i32) (param $end i32) (result i32)
    (i32.load
      (select (local.get $at) (i32.sub (local.get $end) (i32.const 4)) (i32.lt_u (local.get $at) (local.get $end)))))

  ;; Bounds the scores of the sketches from $groups to $end, sixteen at a time; see `sketches.ts`. Each half of a byte of
  ;; signs selects an entry of a table, as in André, Kermarrec and Le Scouarnec (2015). $tables end at $tablesEnd.
  (func (export "estimate")
    (param $tables i32) (param $tablesEnd i32) (param $groups i32) (param $end i32) (param $bounds i32)
    (param $base f32) (param $unit f32) (param $shift f32)
    (local $table i32) (local $signs v128) (local $pair v128) (local $first v128) (local $second v128) (local $half v128)
    (local $at i32) (local $bound v128)
    (local.set $half (i8x16.splat (i32.const 15)))
    (loop $group
      (local.set $table (local.get $tables))
      (local.set $first (v128.const i64x2 0 0))
      (local.set $second (v128.const i64x2 0 0))
      (loop $byte
        (local.set $signs (v128.load (local.get $groups)))
        (local.set $pair
          (i8x16.add
            (i8x16.swizzle (v128.load (local.get $table)) (v128.and (local.get $signs) (local.get $half)))
            (i8x16.swizzle
              (v128.load offset=16 (local.get $table))
              (v128.and (i16x8.shr_u (local.get $signs) (i32.const 4)) (local.get $half)))))
        (local.set $first (i16x8.add (local.get $first) (i16x8.extend_low_i8x16_u (local.get $pair))))
        (local.set $second (i16x8.add (local.get $second) (i16x8.extend_high_i8x16_u (local.get $pair))))
        (local.set $groups (i32.add (local.get $groups) (i32.const 16)))
        (br_if $byte
          (i32.ne (local.tee $table (i32.add (local.get $table) (i32.const 32))) (local.get $tablesEnd))))
      (v128.store (local.get $bounds) (i32x4.extend_low_i16x8_u (local.get $first)))
      (v128.store offset=16 (local.get $bounds) (i32x4.extend_high_i16x8_u (local.get $first)))
      (v128.store offset=32 (local.get $bounds) (i32x4.extend_low_i16x8_u (local.get $second)))
      (v128.store offset=48 (local.get $bounds) (i32x4.extend_high_i16x8_u (local.get $second)))
      ;; Each sum becomes base + offset + factor × (unit × sum + shift).
      (local.set $at (i32.add (local.get $bounds) (i32.const 64)))
      (loop $four
        (local.set $bound
          (f32x4.add
            (f32x4.add (f32x4.splat (local.get $base)) (v128.load (local.get $groups)))
            (f32x4.mul
              (v128.load offset=64 (local.get $groups))
              (f32x4.add
                (f32x4.mul (f32x4.splat (local.get $unit)) (f32x4.convert_i32x4_s (v128.load (local.get $bounds))))
                (f32x4.splat (local.get $shift))))))
        ;; This turns an infinity into NaN.
        (v128.store
          (local.get $bounds)
          (f32x4.add (local.get $bound) (f32x4.sub (local.get $bound) (local.get $bound))))
        (local.set $groups (i32.add (local.get $groups) (i32.const 16)))
        (br_if $four
          (i32.ne (local.tee $bounds (i32.add (local.get $bounds) (i32.const 16))) (local.get $at))))
      (br_if $group
        (i32.ne (local.tee $groups (i32.add (local.get $groups) (i32.const 64))) (local.get $end)))))

  ;; Compares $target with $count rows, whose addresses stand at $rows; the products go to $products.
  ;; Their number is rounded up to a multiple of four.
  (func (export "compare")
    (param $target i32) (param $bytes i32) (param $rows i32) (param $count i32) (param $products i32)
    (local $end i32) (local $at i32) (local $row i32)
    (local.set $end (i32.add (local.get $rows) (i32.shl (local.get $count) (i32.const 2))))
    ;; WebAssembly has no prefetch. Touching both ends of every row first lets their cache misses overlap.
    (local.set $at (local.get $rows))
    (loop $touch
      (local.set $row (i32.load (local.get $at)))
      (i32.store
        (local.get $products)
        (i32.add
          (i32.load (local.get $row))
          (i32.load (i32.add (local.get $row) (i32.sub (local.get $bytes) (i32.const 4))))))
      (br_if $touch
        (i32.ne (local.tee $at (i32.add (local.get $at) (i32.const 4))) (local.get $end))))
    (loop $next
      (call $dotFour
        (local.get $target)
        (i32.load (local.get $rows))
        (call $rowAt (i32.add (local.get $rows) (i32.const 4)) (local.get $end))
        (call $rowAt (i32.add (local.get $rows) (i32.const 8)) (local.get $end))
        (call $rowAt (i32.add (local.get $rows) (i32.const 12)) (local.get $end))
        (local.get $bytes)
        (local.get $products))
      (local.set $products (i32.add (local.get $products) (i32.const 16)))
      (br_if $next
        (i32.lt_u (local.tee $rows (i32.add (local.get $rows) (i32.const 16))) (local.get $end))))))
